package directory

import (
	"context"
	"crypto/tls"
	"errors"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// unreachable has two servers whose requests fail before any connection is made.
func unreachable(t *testing.T) (*Directory, *clock.Fake) {
	config, err := parse(map[string]string{"CONNAME": "127.0.0.1(1),127.0.0.1(2)", "SECCOMM": "ANON"})
	if err != nil {
		t.Fatal(err)
	}
	now := clock.NewFake(time.Now())
	return New(config, Options{Clock: now, Log: new(zerolog.Nop()), Go: func(func(context.Context)) {},
		TLS: func(string, bool) (*tls.Config, error) { return nil, errors.New("no keys") }}), now
}

func TestFailedServerStaysLastUntilItAnswers(t *testing.T) {
	d, now := unreachable(t)
	d.probe(t.Context(), d.cfg.servers[0])
	now.Advance(2 * demotion)
	if order := d.serverOrder(); !d.Responsive() || slices.Equal(order, d.cfg.servers) {
		t.Errorf("responsive: %v, order: %v", d.Responsive(), order)
	}
}

// No lookup ever starts here, so no server is known to be slow, and a second wait would hang.
func TestFirstTimeoutEndsAllWaiting(t *testing.T) {
	d, now := unreachable(t)
	first := make(chan error, 1)
	go func() { _, err := d.FindQuickly("first"); first <- err }()
	for now.Timers() == 0 {
		runtime.Gosched()
	}
	now.Advance(auth.LookupWait)
	if err := <-first; !errors.Is(err, auth.ErrUnavailable) || d.Responsive() {
		t.Fatalf("%v, responsive: %v", err, d.Responsive())
	}
	if _, err := d.FindQuickly("second"); !errors.Is(err, auth.ErrUnavailable) {
		t.Error(err)
	}
}

func TestOnlyNamesInUseAreRenewed(t *testing.T) {
	d, now := unreachable(t)
	d.remember("sender", auth.Entry{}, nil)
	d.remember("visitor", auth.Entry{}, nil)
	_, _, _ = d.Cached("sender")
	now.Advance(cacheLifetime)
	if d.renewUsed(); len(d.pending) != 1 || d.pending["sender"] == nil {
		t.Fatalf("lookups: %v", d.pending)
	}
	d.remember("sender", auth.Entry{}, nil)
	d.endLookup("sender")
	if due := d.dueForRenewal(now.Now().Add(cacheLifetime)); len(due) != 1 {
		t.Errorf("after one renewal: %v", due)
	}
	if due := d.dueForRenewal(now.Now().Add(renewFor)); len(due) != 0 {
		t.Errorf("after a day without use: %v", due)
	}
}

func TestRenewalsDoNotQueueAheadOfANewName(t *testing.T) {
	d, now := unreachable(t)
	d.remember("sender", auth.Entry{}, nil)
	_, _, _ = d.Cached("sender")
	now.Advance(cacheLifetime)
	taken := -1
	d.opt.Go = func(lookUp func(context.Context)) { lookUp(t.Context()) }
	d.opt.TLS = func(string, bool) (*tls.Config, error) {
		taken = len(d.background)
		return nil, errors.New("no keys")
	}
	if d.renewUsed(); taken != 0 {
		t.Errorf("a renewal takes %d of the slots that callers wait for", taken)
	}
}
