package piecewise

import (
	"context"
	"crypto/rand"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

func TestPiecesBeforeTheLoginAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		known, id := 0, rand.Text()
		checkPassword := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
		s := NewServer(checkPassword, clock.Real(), func(*http.Request) { known++ })
		defer s.Close()
		opening := httptest.NewRequest(http.MethodPost, "/path", nil)
		opening.Header = http.Header{Header: {follows}, openHeader: {openParts}, lengthHeader: {"-1"}, idHeader: {id}}
		go s.ServeHTTP(httptest.NewRecorder(), opening)
		synctest.Wait()
		for _, step := range []string{"send?range=0-0", "receive?number=0", "watch", "close"} {
			w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, Path+step, nil)
			r.Header = http.Header{Header: {follows}, idHeader: {id}}
			s.ServeHTTP(w, r)
			if w.Code != http.StatusGone || known != 0 {
				t.Errorf("%s got %d, and %d requests count as logged in", step, w.Code, known)
			}
		}
	})
}

func TestOpeningThatAGatewayRepeatsOnARestartedServerRunsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var runs atomic.Int32
		count := func(_ http.ResponseWriter, r *http.Request) { Admit(r, "ann"); runs.Add(1) }
		before := newGateway(t, count)
		_, _, err := postThrough(t, before.transport(roundTripper(func(r *http.Request) (*http.Response, error) {
			_, _ = before.RoundTrip(copyOf(r))
			time.Sleep(time.Second)
			after := newGateway(t, count)
			time.Sleep(time.Second)
			return after.RoundTrip(r)
		})), nil)
		if err != errGone || runs.Load() != 1 {
			t.Errorf("%d runs: %v", runs.Load(), err)
		}
	})
}

// The server has forgotten a call early, which on a busy one happens all the time.
func TestFirstAttemptIsAcceptedWhenTheMemoryIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGateway(t, echo)
		transport := g.transport(g)
		for range maxEnded + 1 {
			g.server.ended.add(&endedCall{id: rand.Text(), at: time.Now()})
		}
		if _, _, err := postThrough(t, transport, nil); err != nil {
			t.Error(err)
		}
	})
}

func TestHandlerPausesWhileItsClientIsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var steps atomic.Int32
		g := newGateway(t, func(w http.ResponseWriter, r *http.Request) {
			Admit(r, "ann")
			for r.Context().Err() == nil {
				steps.Add(1)
				_, _ = io.WriteString(w, "done\n")
				_ = http.NewResponseController(w).Flush()
				time.Sleep(10 * time.Millisecond)
			}
		})
		ctx, kill := context.WithCancel(t.Context())
		req, _ := http.NewRequestWithContext(ctx, http.MethodPost, "https://qm/path", nil)
		if _, err := g.transport(g).RoundTrip(req); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		kill()
		synctest.Wait()
		before := steps.Load()
		g.server.Wait()
		if more := steps.Load() - before; more > 1 {
			t.Errorf("the handler took %d more steps", more)
		}
	})
}

func TestCancelledOpeningClosesItsCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGateway(t, func(_ http.ResponseWriter, r *http.Request) { Admit(r, "ann"); <-r.Context().Done() })
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		req, _ := http.NewRequestWithContext(ctx, http.MethodPost, "https://qm/path", nil)
		if _, err := g.transport(g).RoundTrip(req); err == nil || len(g.server.calls) != 0 {
			t.Errorf("%v, with %d calls left", err, len(g.server.calls))
		}
	})
}
