package piecewise

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// gateway buffers both bodies, limits size and time, and drops trailers.
type gateway struct {
	server   *Server
	requests atomic.Int32
	fault    func(n int32, r *http.Request) error // may be nil
	old      bool                                 // the client repeats nothing
}

func (g *gateway) RoundTrip(r *http.Request) (*http.Response, error) {
	n := g.requests.Add(1)
	r = r.Clone(r.Context())
	if r.Body == nil {
		r.Body = http.NoBody
	}
	if g.fault != nil {
		if err := g.fault(n, r); err != nil {
			return nil, err
		}
	}
	w, began := httptest.NewRecorder(), time.Now()
	g.server.ServeHTTP(w, r)
	if r.ContentLength < 0 || r.ContentLength > 1<<20 || time.Since(began) > 15*time.Second {
		return nil, errors.New("a limit of the gateway was exceeded")
	}
	if r.Context().Err() != nil {
		return nil, context.Cause(r.Context())
	}
	resp := w.Result()
	resp.Trailer = nil
	return resp, nil
}

func newGateway(t *testing.T, handler http.HandlerFunc) *gateway {
	g := &gateway{server: NewServer(handler, clock.Real(), func(*http.Request) {})}
	t.Cleanup(func() { g.server.Close(); g.server.Wait() })
	return g
}

// transport returns the client of the gateway's server, which base reaches.
func (g *gateway) transport(base http.RoundTripper) Transport {
	if g.old {
		return Transport{Base: base, Clock: clock.Real()}
	}
	g.server.mu.Lock()
	defer g.server.mu.Unlock()
	return Transport{Base: base, Clock: clock.Real(), Run: g.server.ended.run}
}

func (g *gateway) post(t *testing.T, body io.Reader) (reply []byte, trailer string, err error) {
	return postThrough(t, g.transport(g), body)
}

func postThrough(t *testing.T, transport Transport, body io.Reader) (reply []byte, trailer string, err error) {
	req, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "https://qm/path", body)
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return nil, "", err
	}
	defer resp.Body.Close()
	time.Sleep(2 * time.Minute) // a slow reader is no stall
	reply, err = io.ReadAll(resp.Body)
	return reply, resp.Trailer.Get("Result"), err
}

func echo(w http.ResponseWriter, r *http.Request) {
	Admit(r, "ann")
	w.Header().Set("Trailer", "Result")
	if _, err := io.Copy(w, r.Body); err != nil {
		panic(http.ErrAbortHandler)
	}
	w.Header().Set("Result", "done")
}

func pattern(size int) []byte {
	data := make([]byte, size)
	for i := range data {
		data[i] = byte(i % 251)
	}
	return data
}

func TestBodiesAndTrailersPassWhole(t *testing.T) {
	for _, size := range []int{0, 1, wholeSize, wholeSize + 1, pieceSize, 8*pieceSize + 1} {
		synctest.Test(t, func(t *testing.T) {
			data := pattern(size)
			for _, body := range []io.Reader{bytes.NewReader(data), io.MultiReader(bytes.NewReader(data))} {
				reply, trailer, err := newGateway(t, echo).post(t, body)
				if err != nil || !bytes.Equal(reply, data) || trailer != "done" {
					t.Errorf("%d bytes gave %d, %q, %v", size, len(reply), trailer, err)
				}
			}
		})
	}
}

func TestShortExchangeIsOneOrdinaryRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGateway(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "who?", http.StatusUnauthorized) })
		reply, _, err := g.post(t, strings.NewReader("a"))
		if string(reply) != "who?\n" || err != nil || g.requests.Load() != 1 || len(g.server.calls) != 0 {
			t.Errorf("%q, %v after %d requests", reply, err, g.requests.Load())
		}
	})
}

func TestLateCompressedReplyArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reply, _, err := newGateway(t, func(w http.ResponseWriter, r *http.Request) {
			Admit(r, "ann")
			time.Sleep(time.Hour)
			w.Header().Set("Content-Encoding", "gzip")
			z := gzip.NewWriter(w)
			_, _ = io.WriteString(z, "late")
			z.Close()
		}).post(t, nil)
		if string(reply) != "late" || err != nil {
			t.Errorf("%q, %v", reply, err)
		}
	})
}

func TestCallWithoutALoginEndsWithItsOpening(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGateway(t, func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) })
		_, _, err := g.post(t, bytes.NewReader(pattern(pieceSize)))
		if err == nil || g.requests.Load() != 1 || len(g.server.calls) != 0 {
			t.Errorf("%v after %d requests", err, g.requests.Load())
		}
	})
}

// From each request on, the link breaks or stalls, or it drops the end of each body.
func TestFaultAtAnyRequestEndsBothSides(t *testing.T) {
	data := pattern(3 * pieceSize)
	for name, fault := range map[string]func(*http.Request) error{
		"break": func(*http.Request) error { return io.EOF },
		"stall": func(r *http.Request) error { <-r.Context().Done(); return context.Cause(r.Context()) },
		"drop":  func(r *http.Request) error { r.Body = io.NopCloser(io.LimitReader(r.Body, 1)); return nil },
	} {
		failures := 0
		for i := range int32(24) {
			synctest.Test(t, func(t *testing.T) {
				g, from := newGateway(t, echo), i/2
				g.old = i%2 == 1
				g.fault = func(n int32, r *http.Request) error {
					if n <= from {
						return nil
					}
					return fault(r)
				}
				reply, trailer, err := g.post(t, bytes.NewReader(data))
				if !bytes.HasPrefix(data, reply) || err == nil && (len(reply) != len(data) || trailer != "done") {
					t.Errorf("%s from request %d: %d bytes, %q, %v", name, from, len(reply), trailer, err)
				}
				if err != nil {
					failures++
				}
				time.Sleep(time.Minute)
				g.server.Wait() // synctest reports a handler that never ends
			})
		}
		if failures == 0 {
			t.Errorf("%s had no effect", name)
		}
	}
}

// A get writes acknowledgements to a pipe while it reads the messages that arrived before the link broke.
func TestWriterOfTheBodyDoesNotWaitForAFailedCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGateway(t, func(w http.ResponseWriter, r *http.Request) {
			Admit(r, "ann")
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		})
		g.fault = func(n int32, _ *http.Request) error {
			if n > 1 {
				return io.EOF
			}
			return nil
		}
		body, writer := io.Pipe()
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "https://qm/path", body)
		resp, err := g.transport(g).RoundTrip(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		synctest.Wait()
		for err == nil { // synctest reports a write that never returns
			_, err = io.WriteString(writer, "20\n")
		}
	})
}

// The handler of a get holds messages, so it must not wait long for a client that never had the opening reply.
func TestCallEndsSoonIfItsClientNeverWatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGateway(t, func(w http.ResponseWriter, r *http.Request) {
			Admit(r, "ann")
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		})
		r, began := httptest.NewRequest(http.MethodPost, "/path", nil), time.Now()
		r.Header.Set(Header, openWhole)
		g.server.ServeHTTP(httptest.NewRecorder(), r)
		g.server.Wait()
		if took := time.Since(began); took > watchTime+lingerTime {
			t.Errorf("the handler ran for %v of virtual time", took)
		}
	})
}

func FuzzPiece(f *testing.F) {
	f.Add(`{"status":200,"offset":0,"length":2,"last":true}`, []byte("ab"))
	f.Fuzz(func(t *testing.T, description string, body []byte) {
		a, err := readArrival(&http.Response{Header: http.Header{pieceHeader: {description}}, Body: io.NopCloser(bytes.NewReader(body))}, 0)
		if err == nil && !bytes.Equal(a.data, body) {
			t.Errorf("%q was accepted as %q", body, a.data)
		}
	})
}

func TestDrainLetsACallFinishAndRefusesTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, data := newGateway(t, echo), pattern(8*pieceSize)
		var drained atomic.Bool
		go func() {
			time.Sleep(time.Second)
			g.server.Drain(t.Context())
			drained.Store(true)
			g.server.Close()
		}()
		if reply, _, err := g.post(t, bytes.NewReader(data)); err != nil || !bytes.Equal(reply, data) {
			t.Errorf("%d of %d bytes arrived: %v", len(reply), len(data), err)
		}
		synctest.Wait()
		if !drained.Load() {
			t.Error("Drain still waits")
		}
		if _, _, err := g.post(t, strings.NewReader("late")); err == nil || !strings.Contains(err.Error(), "the server is ending") {
			t.Errorf("a later call got %v", err)
		}
	})
}

func TestOneUserCannotTakeEveryCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGateway(t, func(w http.ResponseWriter, r *http.Request) {
			if !Admit(r, r.URL.Query().Get("user")) {
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			}
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		})
		opens := func(user string) bool {
			w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/path?user="+user, nil)
			r.Header.Set(Header, openWhole)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			g.server.ServeHTTP(w, r.WithContext(ctx))
			return w.Code == http.StatusOK
		}
		var opened atomic.Int32
		var all sync.WaitGroup
		for range maxCalls / 3 {
			all.Go(func() { // at once, because calls that nobody watches soon end
				if opens("greedy") {
					opened.Add(1)
				}
			})
		}
		all.Wait()
		if opened.Load() != MaxUserCalls || !opens("other") {
			t.Errorf("one user has opened %d calls, or another none", opened.Load())
		}
		time.Sleep(2 * leaseTime)
		g.server.mu.Lock()
		users := len(g.server.perUser)
		g.server.mu.Unlock()
		if users != 0 || !opens("greedy") {
			t.Errorf("calls that have ended still count, for %d users", users)
		}
	})
}
