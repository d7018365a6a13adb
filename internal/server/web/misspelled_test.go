package web

import "testing"

func TestMisspelledNamesChangeNothing(t *testing.T) {
	h := newHTTPS(t)
	h.want(400, "admin", "POST", messageV3, "x", "ibm-mq-md-persistance", "persistent")
	h.want(201, "admin", "POST", messageV3, "kept", hdrPersistence, "persistent")
	h.want(400, "admin", "DELETE", messageV3+"?correlId=ab", "")
	local := newServer(t)
	command(t, local, "DEFINE QLOCAL(Q)")
	for _, query := range []string{"correlationID=ab", "messageid=ab", "correlationId=50%", "correlationId=a;b"} {
		h.want(400, "admin", "DELETE", messageV3+"?"+query, "")
		if w := request(local, true, "DELETE", messageV3+"?"+query, "", ""); w.Code != 400 {
			t.Errorf("%s on the socket: %d", query, w.Code)
		}
	}
	h.wantBrowsed("queue=Q", "kept")
	if w := request(local, true, "DELETE", messageV3+"?nocache=1", "", ""); w.Code != 204 {
		t.Errorf("an unrelated parameter on the socket: %d", w.Code)
	}
}
