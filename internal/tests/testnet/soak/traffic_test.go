package soak

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

const (
	bookingInterval = 250 * time.Millisecond
	// maxOutstanding makes the producer wait for an overloaded machine.
	maxOutstanding = 200
	legs           = 4
)

// ledger tracks bookings, numbered from 1, until their itineraries arrive.
type ledger struct {
	mu          sync.Mutex
	last        uint32
	outstanding map[uint32]bool
}

func (l *ledger) book() (id uint32, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.outstanding) >= maxOutstanding {
		return 0, false
	}
	l.last++
	l.outstanding[l.last] = true
	return l.last, true
}

func (l *ledger) settle(id uint32, itinerary string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.outstanding[id] {
		return fmt.Errorf("booking %d arrived twice or was never sent: %s", id, itinerary)
	}
	delete(l.outstanding, id)
	if !strings.Contains(itinerary, "complete") || strings.Count(itinerary, fmt.Sprint("-", id, "<")) != legs {
		return fmt.Errorf("booking %d has a wrong itinerary: %s", id, itinerary)
	}
	return nil
}

func (l *ledger) booked() uint32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.last
}

// missing lists the outstanding bookings up to a number.
func (l *ledger) missing(upTo uint32) []uint32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(l.outstanding)), func(id uint32) bool { return id > upTo })
}

// produce never interrupts a put, so the outcome of each is known.
func (l *ledger) produce(ctx context.Context, q *mq.Queue) error {
	for tick := time.Tick(bookingInterval); ctx.Err() == nil; <-tick {
		id, ok := l.book()
		if !ok {
			continue
		}
		m := mq.NewText(fmt.Sprintf("<Booking><Id>%d</Id><Timeout>3600</Timeout></Booking>", id))
		m.Persistence = mq.Persistent
		binary.BigEndian.PutUint32(m.CorrelID[:], id)
		if err := q.Put(context.WithoutCancel(ctx), m, mq.PutOptions{}); err != nil {
			return err
		}
	}
	return nil
}

// consume never interrupts a get, which could hide a duplicate.
func (l *ledger) consume(ctx context.Context, q *mq.Queue) error {
	for ctx.Err() == nil {
		m, err := q.Get(context.WithoutCancel(ctx), mq.GetOptions{Wait: time.Second, Properties: true})
		if err == nil {
			err = l.settle(binary.BigEndian.Uint32(m.CorrelID[:]), string(m.Body))
		}
		if err != nil && !errors.Is(err, mq.NoMsgAvailable) {
			return err
		}
	}
	return nil
}

// startClient runs a function on an open queue until stop is called or the test ends.
func startClient(t *testing.T, n *testnet.Node, queue string, mode mq.OpenMode, run func(context.Context, *mq.Queue) error) (stop func()) {
	q, err := n.Connect().Open(t.Context(), queue, mode)
	check(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	var client sync.WaitGroup
	client.Go(func() {
		if err := run(ctx, q); err != nil {
			t.Errorf("%s: %v", queue, err)
		}
	})
	stop = func() { cancel(); client.Wait() }
	t.Cleanup(stop)
	return stop
}

func TestLedgerFindsLostDoubledAndIncompleteBookings(t *testing.T) {
	l := ledger{outstanding: map[uint32]bool{}}
	for range 3 {
		l.book()
	}
	whole := "complete" + strings.Repeat("-1<", legs)
	check(t, l.settle(1, whole))
	doubled, incomplete := l.settle(1, whole), l.settle(2, "complete-2<")
	if lost := l.missing(l.booked()); doubled == nil || incomplete == nil || !slices.Equal(lost, []uint32{3}) {
		t.Errorf("doubled: %v, incomplete: %v, lost: %v", doubled, incomplete, lost)
	}
}
