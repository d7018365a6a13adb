package web

import (
	"net/http"
	"testing"
)

func TestExplainNeedsAuthorityAndChecksItsParameters(t *testing.T) {
	s := newServer(t)
	if w := request(s, false, "GET", "/qmgrd/explain?queue=Q", "", ""); w.Code == http.StatusOK {
		t.Errorf("a user got %s", w.Body)
	}
	if w := request(s, false, "POST", "/qmgrd/explain?queue=Q", "", ""); w.Code == http.StatusOK {
		t.Errorf("a user got the route: %s", w.Body)
	}
	for query, want := range map[string]int{"queue=Q": 200, "": 400, "queue=Q&topic=a": 400, "queue=Q&size=-1": 400, "topic=a&property=x": 400,
		"queue=Q&wait=1": 400} {
		if w := request(s, true, "GET", "/qmgrd/explain?"+query, "", ""); w.Code != want {
			t.Errorf("%s: %d %s", query, w.Code, w.Body)
		}
	}
}
