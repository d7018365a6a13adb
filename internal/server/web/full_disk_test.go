package web

import (
	"context"
	"math"
	"net/http"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/store"
)

type fullDisk struct{ store.Store }

func (fullDisk) Spill([]byte) (*store.Spilled, error) { return nil, store.ErrFull }

func TestReplyThatCannotBeSpilledKeepsItsPartOfTheBudget(t *testing.T) {
	const path = "/ibmmq/rest/v2/messaging/qmgr/QM1/queue/A/message"
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(128 << 20))
	s := newServer(t)
	s.opt.Store = fullDisk{s.opt.Store}
	s = New(s.opt)
	addr := serveTCP(t, s, time.Minute)
	define(t, addr, "ALTER QMGR MAXMSGL(20000000)\nDEFINE QLOCAL(A) MAXMSGL(20000000)")
	put, _ := http.NewRequest("POST", "http://"+addr+path, strings.NewReader(strings.Repeat("x", 16<<20)))
	put.Header.Set("ibm-mq-rest-csrf-token", "x")
	put.Close = true
	created, err := http.DefaultTransport.RoundTrip(put)
	if err != nil || created.Body.Close() != nil || created.StatusCode != http.StatusCreated {
		t.Fatalf("%v, %v", created, err)
	}
	reserveAll := func(limit time.Duration) error {
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		var r membudget.Reservation
		defer r.Release()
		return r.Reserve(ctx, math.MaxInt32)
	}
	for _, line := range []string{"GET " + path, "POST /qmgrd/get?queue=A&browse=yes"} {
		c, in := dial(t, addr, line+" HTTP/1.1\r\n"+headers+"\r\n")
		_ = c.SetReadDeadline(time.Time{})
		reply, err := http.ReadResponse(in, nil)
		if err == nil {
			_, err = reply.Body.Read(make([]byte, 1))
		}
		if err != nil || reply.StatusCode != http.StatusOK {
			t.Fatalf("%s: %v, %v", line, reply, err)
		}
		if reserveAll(100*time.Millisecond) == nil {
			t.Errorf("%s: the message is in memory, but not in the budget", line)
		}
		c.Close()
		if err := reserveAll(time.Minute); err != nil {
			t.Errorf("%s: the reservation outlives the request: %v", line, err)
		}
	}
}
