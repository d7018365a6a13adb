package web

import (
	"context"
	"encoding/json"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// steppingClock makes a bulk action report its progress after every hundred messages.
type steppingClock struct {
	clock.Clock
	now time.Time
}

func (c *steppingClock) Now() time.Time {
	c.now = c.now.Add(progressInterval / 100)
	return c.now
}

// progressReader passes on each line of progress before the action continues.
type progressReader struct {
	*httptest.ResponseRecorder
	read func(progress)
}

func (progressReader) EnableFullDuplex() error { return nil }

func (r progressReader) Write(line []byte) (int, error) {
	var p progress
	if json.Unmarshal(line, &p) == nil {
		r.read(p)
	}
	return r.ResponseRecorder.Write(line)
}

func TestConsoleSearchBlocksNoGetterAndCanBeCancelled(t *testing.T) {
	total := 5000
	if testtier.FullSize() {
		total = 1_000_000
	}
	s := newServer(t)
	s.opt.Clock = &steppingClock{Clock: s.opt.Clock, now: time.Now()}
	s = New(s.opt)
	command(t, s, "DEFINE QLOCAL(A) MAXDEPTH(1000000) REPLACE")
	app := appConn(t, s, mqi.MQOO_OUTPUT|mqi.MQOO_INPUT_SHARED)
	defer app.close()
	for range total {
		md, pmo := mqi.DefaultMD(), mqi.DefaultPMO()
		md.Format = mqi.MQFMT_STRING
		check(t, app.c.Put(t.Context(), app.h, &md, &pmo, []byte(`{"order":1,"customer":"somebody"}`)))
	}

	// The getter makes a get during each step of the search, and the search waits for it after the step.
	steps, got := make(chan struct{}, 1), make(chan error, 1)
	var getter sync.WaitGroup
	var gets int
	var slowest time.Duration
	getter.Go(func() {
		for range steps {
			md, gmo, start := mqi.DefaultMD(), mqi.DefaultGMO(), time.Now()
			_, err := app.get(t.Context(), &md, &gmo)
			gets, slowest = gets+1, max(slowest, time.Since(start))
			got <- err
		}
	})
	ctx, cancel := context.WithCancel(exchange.WithIdentity(t.Context(), auth.Identity{User: "admin", Admin: true, Origin: "local"}))
	defer cancel()
	cancelledAt := 0
	w := progressReader{httptest.NewRecorder(), func(p progress) {
		if err := <-got; err != nil {
			t.Errorf("get: %v", err)
		}
		if steps <- struct{}{}; p.Examined > total*9/10 {
			cancelledAt = p.Examined
			cancel()
		}
	}}
	r := httptest.NewRequestWithContext(ctx, "POST", "http://localhost/qmgrd/messages/search?queue=A", strings.NewReader(`{"all":true,"text":"absent"}`))
	r.Header.Set("ibm-mq-rest-csrf-token", "")
	r.Header.Set("Content-Type", "application/json")
	steps <- struct{}{}
	start := time.Now()
	s.http.Handler.ServeHTTP(w, r)
	close(steps)
	getter.Wait()
	t.Logf("searched %d messages in %v; the slowest of %d gets took %v", cancelledAt, time.Since(start), gets, slowest)

	lines := strings.Split(strings.TrimSpace(w.Body.String()), "\n")
	var totals progress
	check(t, json.Unmarshal([]byte(lines[max(len(lines)-2, 0)]), &totals))
	if cancelledAt == 0 || totals.Examined > cancelledAt+1 || !strings.Contains(lines[len(lines)-1], `"error"`) {
		t.Errorf("cancelled after %d messages, but the reply ends with %q", cancelledAt, lines[max(len(lines)-2, 0):])
	}
	if reply := request(s, true, "POST", mqscPath, "application/json", runCommand("DISPLAY QSTATUS(A) TYPE(HANDLE)")); strings.Contains(reply.Body.String(), applConsole) {
		t.Errorf("the search still has the queue open: %s", reply.Body)
	}
}
