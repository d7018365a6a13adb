package piecewise

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
)

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// copyOf returns a request that can be sent once more, and that outlasts the original.
func copyOf(r *http.Request) *http.Request {
	r = r.Clone(context.WithoutCancel(r.Context()))
	if r.GetBody != nil {
		r.Body, _ = r.GetBody()
	}
	return r
}

// mishaps are what a proxy can do to one request.
var mishaps = map[string]func(*gateway, *http.Request) (*http.Response, error){
	"request dropped": func(*gateway, *http.Request) (*http.Response, error) { return nil, io.EOF },
	"request swallowed": func(_ *gateway, r *http.Request) (*http.Response, error) {
		<-r.Context().Done()
		return nil, context.Cause(r.Context())
	},
	"connection broken": func(g *gateway, r *http.Request) (*http.Response, error) {
		ctx, cancel := context.WithCancel(r.Context())
		cancel()
		return g.RoundTrip(r.WithContext(ctx))
	},
	"reply dropped": func(g *gateway, r *http.Request) (*http.Response, error) {
		_, _ = g.RoundTrip(r)
		return &http.Response{StatusCode: http.StatusBadGateway, Body: http.NoBody}, nil
	},
	"reply swallowed": func(g *gateway, r *http.Request) (*http.Response, error) {
		_, _ = g.RoundTrip(r)
		<-r.Context().Done()
		return nil, context.Cause(r.Context())
	},
	"reply cut off": func(g *gateway, r *http.Request) (*http.Response, error) {
		resp, err := g.RoundTrip(r)
		if err == nil {
			resp.Body = io.NopCloser(io.MultiReader(io.LimitReader(resp.Body, 1), iotest.ErrReader(io.ErrUnexpectedEOF)))
		}
		return resp, err
	},
	"repeated": func(g *gateway, r *http.Request) (*http.Response, error) {
		_, _ = g.RoundTrip(copyOf(r))
		return g.RoundTrip(r)
	},
	"repeated at once": func(g *gateway, r *http.Request) (*http.Response, error) {
		go g.RoundTrip(copyOf(r))
		return g.RoundTrip(r)
	},
	"repeated later": func(g *gateway, r *http.Request) (*http.Response, error) {
		late := copyOf(r)
		time.AfterFunc(30*time.Second, func() { _, _ = g.RoundTrip(late) })
		return g.RoundTrip(r)
	},
}

func TestMishapOfAnyOnePieceChangesNothing(t *testing.T) { tryEachMishap(t, 10, wholeSize+1) }

func TestMishapOfAnyOnePieceOfALongCallChangesNothing(t *testing.T) {
	testtier.Long(t)
	tryEachMishap(t, 5*pieceSize)
}

// tryEachMishap echoes a body of each size, with one mishap at each of the first requests in turn.
func tryEachMishap(t *testing.T, sizes ...int) {
	for name, mishap := range mishaps {
		for _, size := range sizes {
			data := pattern(size)
			for at, reached := int32(1), true; reached && at < 20; at++ {
				synctest.Test(t, func(t *testing.T) {
					var runs, requests atomic.Int32
					g := newGateway(t, func(w http.ResponseWriter, r *http.Request) {
						if Admit(r, "ann") {
							runs.Add(1)
							_, _ = io.Copy(w, r.Body)
						}
					})
					reply, _, err := postThrough(t, g.transport(roundTripper(func(r *http.Request) (*http.Response, error) {
						if requests.Add(1) == at {
							return mishap(g, r)
						}
						return g.RoundTrip(r)
					})), bytes.NewReader(data))
					time.Sleep(time.Minute)
					if err != nil || !bytes.Equal(reply, data) || runs.Load() != 1 {
						t.Errorf("%s at request %d: %d of %d bytes in %d runs: %v", name, at, len(reply), size, runs.Load(), err)
					}
					reached = requests.Load() >= at
				})
			}
		}
	}
}

func TestOpeningIsNotRepeatedOnARestartedServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var runs atomic.Int32
		count := func(_ http.ResponseWriter, r *http.Request) { Admit(r, "ann"); runs.Add(1) }
		before, after := newGateway(t, count), newGateway(t, count)
		_, _, err := postThrough(t, before.transport(roundTripper(func(r *http.Request) (*http.Response, error) {
			if runs.Load() == 0 {
				return mishaps["reply dropped"](before, r)
			}
			return after.RoundTrip(r)
		})), nil)
		if err != errGone || runs.Load() != 1 {
			t.Errorf("%d runs: %v", runs.Load(), err)
		}
		time.Sleep(time.Millisecond)
		if _, _, err := postThrough(t, before.transport(after), nil); err != nil || runs.Load() != 2 {
			t.Errorf("a new call: %v", err)
		}
	})
}

// The first attempt has run, so a refusal of the next must not say that the call never started.
func TestDamagedRepeatOfAnOpeningIsTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGateway(t, func(w http.ResponseWriter, r *http.Request) { Admit(r, "ann"); _, _ = io.Copy(w, r.Body) })
		reply, _, err := postThrough(t, g.transport(roundTripper(func(r *http.Request) (*http.Response, error) {
			switch g.requests.Load() {
			case 0:
				return mishaps["reply dropped"](g, r)
			case 1:
				r.Body = io.NopCloser(iotest.ErrReader(io.ErrUnexpectedEOF))
			}
			return g.RoundTrip(r)
		})), strings.NewReader("text"))
		if err != nil || string(reply) != "text" {
			t.Errorf("%q, %v", reply, err)
		}
	})
}

func TestNothingIsRepeatedForAnOldServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGateway(t, echo)
		g.old, g.fault = true, func(int32, *http.Request) error { return io.EOF }
		if _, _, err := g.post(t, nil); err == nil || g.requests.Load() != 1 {
			t.Errorf("%v after %d requests", err, g.requests.Load())
		}
	})
}

func TestCallEndsSoonAfterItsClientHasGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGateway(t, func(w http.ResponseWriter, r *http.Request) {
			Admit(r, "ann")
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		})
		ctx, kill := context.WithCancel(t.Context())
		req, _ := http.NewRequestWithContext(ctx, http.MethodPost, "https://qm/path", nil)
		if _, err := g.transport(g).RoundTrip(req); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute + time.Second)
		kill()
		killed := time.Now()
		g.server.Wait()
		if took := time.Since(killed); took > graceTime {
			t.Errorf("the handler ran for another %v of virtual time", took)
		}
	})
}

func TestLongQueryTravelsInTheBody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGateway(t, func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.WriteString(w, r.Method+strconv.Itoa(len(r.URL.Query().Get("q"))))
			_, _ = io.Copy(w, r.Body)
		})
		g.fault = func(_ int32, r *http.Request) error {
			if len(r.URL.String()) > 8<<10 {
				return GatewayError(http.StatusRequestURITooLong)
			}
			return nil
		}
		send := func(method, body string, length int) (*http.Response, error) {
			req, _ := http.NewRequestWithContext(t.Context(), method, "https://qm/?q="+strings.Repeat("x", length), strings.NewReader(body))
			return g.transport(g).RoundTrip(req)
		}
		for method, body := range map[string]string{http.MethodGet: "", http.MethodPost: "body"} {
			resp, err := send(method, body, 100_000)
			if err != nil {
				t.Fatal(err)
			}
			if got, _ := io.ReadAll(resp.Body); string(got) != method+"100000"+body {
				t.Errorf("%s gave %q", method, got)
			}
		}
		if _, err := send(http.MethodGet, "", maxQuery); !errors.As(err, new(*RefusedError)) {
			t.Errorf("too long a query: %v", err)
		}
	})
}

func TestMemoryOfEndedCallsIsBounded(t *testing.T) {
	e, now, last := endedCalls{run: "first", byID: map[string]*endedCall{}}, time.Now(), &numbered{data: make([]byte, pieceSize)}
	for range maxEnded {
		e.add(&endedCall{id: rand.Text(), at: now, last: last})
	}
	if e.run != "first" || e.size != maxEndedData || e.order[0].last != nil || e.order[maxEnded-1].last == nil {
		t.Errorf("run %s keeps %d bytes", e.run, e.size)
	}
	e.add(&endedCall{id: "one more", at: now})
	if e.run == "first" || len(e.byID) != maxEnded {
		t.Errorf("run %s has forgotten a call too early, or keeps %d", e.run, len(e.byID))
	}
	e.expire(now.Add(keepTime))
	if len(e.byID) != 0 || e.size != 0 {
		t.Errorf("%d calls and %d bytes are left", len(e.byID), e.size)
	}
}

func FuzzOpening(f *testing.F) {
	f.Add(openWhole, "3", "-1", []byte("a=bbody"))
	f.Fuzz(func(t *testing.T, kind, query, length string, body []byte) {
		r := httptest.NewRequest(http.MethodPost, "/", bytes.NewReader(body))
		r.Header = http.Header{openHeader: {kind}, idHeader: {rand.Text()}, queryHeader: {query}, lengthHeader: {length}}
		c, inner, err := new(Server).readOpening(r)
		if err == nil && inner.URL.RawQuery+string(c.in) != string(body) {
			t.Errorf("%q was read as %q and %q", body, inner.URL.RawQuery, c.in)
		}
	})
}
