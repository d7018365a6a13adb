package web

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
)

type stalledHistoryClient struct {
	http.ResponseWriter
	resume chan struct{}
}

func (c stalledHistoryClient) Write(b []byte) (int, error) {
	<-c.resume
	return len(b), nil
}

func TestSlowHistoryClientsHoldOnlyBoundedMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const long = 1 << 20
		gate, resume := newHistoryGate(16*long), make(chan struct{})
		ask := func(w http.ResponseWriter, size int) error {
			return gate.serve(w, httptest.NewRequest("GET", "/", nil), func() (any, error) { return strings.Repeat("x", size), nil })
		}
		for range largeHistoryReplies {
			if err := ask(httptest.NewRecorder(), long); err != nil {
				t.Errorf("beside a few slow clients: %v", err)
			}
			go func() { _ = ask(stalledHistoryClient{httptest.NewRecorder(), resume}, long) }()
			synctest.Wait()
		}
		if short, large := ask(httptest.NewRecorder(), 100), ask(httptest.NewRecorder(), long); short != nil || large == nil {
			t.Errorf("with all memory reserved, a short answer got %v and a long one %v", short, large)
		}
		close(resume)
		synctest.Wait()
		if err := ask(httptest.NewRecorder(), long); err != nil {
			t.Errorf("after the slow clients: %v", err)
		}
	})
}
