package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// deadSegments is a file for dmpmqmsg with two dead letters that claim to be one message. Only the second is refused.
func deadSegments(reason int32, identity string) string {
	header := func(reason int32, queue string) []byte {
		md := mqi.DefaultMD()
		md.Format, md.CodedCharSetID = mqi.MQFMT_STRING, 1208
		_, header := xmitq.Bury(&md, xmitq.DeadLetter{Reason: reason, DestQName: queue, DestQMgrName: "QM1"}, 1208)
		return header
	}
	return fmt.Sprintf("A VER 2\nA MSI 01\nA GRP 47\nA MSF 2\nA CCS 1208\nA FMT MQDEAD\nX %X61\n"+
		"A VER 2\nA MSI 02\nA GRP 47\nA OFF 1\nA MSF 6\nA AID %s\nA FMT MQDEAD\nX %X62\n",
		header(mqi.MQRC_Q_FULL, "Q"), identity, header(reason, "SECRET"))
}

func TestRetryOfASegmentDeliversNoOtherThatIsRefused(t *testing.T) {
	testtier.Long(t)
	var checked atomic.Value // the gateway turns a retry on CONSOLE into the console's request for these identifiers
	r := newGatewayRig(t, func(_ http.ResponseWriter, req *http.Request) bool {
		if strings.HasSuffix(req.URL.Path, "/retry") && req.URL.Query().Get("queue") == "CONSOLE" {
			var messages []map[string]string
			for _, id := range checked.Load().([]string) {
				messages = append(messages, map[string]string{"id": id + strings.Repeat("00", 23)})
			}
			body, _ := json.Marshal(map[string]any{"messages": messages})
			req.Body, req.ContentLength = io.NopCloser(strings.NewReader(string(body))), int64(len(body))
		}
		return true
	})
	r.mqsc("DEFINE QLOCAL(DLQ)\nDEFINE QLOCAL(SECRET)\nDEFINE QALIAS(CONSOLE) TARGET(DLQ)")
	left := func() int { return strings.Count(r.must("qmgrd browse QM1 DLQ --json", ""), "\n") }
	for _, letters := range []string{deadSegments(mqi.MQRC_NOT_AUTHORIZED, "app"), deadSegments(mqi.MQRC_Q_FULL, "NORETRY")} {
		r.write("letters", letters)
		r.must("dmpmqmsg -m QM1 -f letters -o DLQ", "")
		checked.Store([]string{"01"})
		for _, selection := range []string{"DLQ --msgid 01", "DLQ --msgid 01 --to Q", "DLQ --msgid 01 --dry-run", "DLQ --all",
			"DLQ --destination Q", "CONSOLE --all"} {
			got := r.run("qmgrd messages retry @gw "+selection, "")
			if got.code != 10 || !strings.Contains(got.stderr, "MQRC_NOT_AUTHORIZED") || left() != 2 {
				t.Fatalf("%s left %d: %v", selection, left(), got)
			}
		}
		checked.Store([]string{"01", "02"})
		for _, selection := range []string{"DLQ --msgid 02", "DLQ --reason 2035", "CONSOLE --all"} {
			r.must("qmgrd messages retry @gw "+selection, "")
			if n := left(); n != 0 {
				t.Fatalf("%s left %d", selection, n)
			}
			r.must("dmpmqmsg -m QM1 -f letters -o DLQ", "")
		}
		r.mqsc("CLEAR QLOCAL(DLQ)")
	}
}
