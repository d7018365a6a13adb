package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

var (
	pageFile = flag.String("page", "", "run the size, TLS and clients matrix, and update this performance page and its plots")
	baseline = flag.String("baseline", "", "with -page: an earlier qmgrd program to compare with at 1 KiB")
)

const (
	workPersistent = "persistent"
	workConfirmed  = "nonpersistent"
	workStreamed   = "nonpersistent, streamed"
	workRoundTrip  = "request/reply"
	workJMS        = "JMS transacted request/reply"

	// Series other than the peers.
	seriesProbe    = "probe"
	seriesBaseline = "earlier qmgrd"

	metricRate     = "rate"
	metricSent     = "sent"
	metricReceived = "received"
)

var (
	matrixSizes = []int{2 << 10, 20 << 10, 200 << 10, 2 << 20}
	matrixPairs = []int{1, 4, 16, 64}
)

// cell is one row of the performance page.
type cell struct {
	work        string
	pairs, size int
	tls         bool
}

func (c cell) String() string {
	s := fmt.Sprintf("%s, %d+%d, %s", c.work, c.pairs, c.pairs, sizeName(c.size))
	if c.tls {
		s += ", TLS"
	}
	return s
}

func sizeName(n int) string {
	if n >= 1<<20 {
		return fmt.Sprintf("%d MiB", n>>20)
	}
	return fmt.Sprintf("%d KiB", n>>10)
}

// bySize are the workloads that run at every size.
var bySize = []cell{{work: workPersistent, pairs: 1}, {work: workPersistent, pairs: 16}, {work: workRoundTrip, pairs: 1}}

func peerCells(tls bool) (cells []cell) {
	for _, size := range matrixSizes {
		for _, c := range bySize {
			cells = append(cells, cell{c.work, c.pairs, size, tls})
		}
	}
	for _, pairs := range matrixPairs {
		if c := (cell{workPersistent, pairs, matrixSizes[0], false}); !tls && !slices.Contains(cells, c) {
			cells = append(cells, c)
		}
	}
	return cells
}

var baselineCells = []cell{{workPersistent, 1, msgSize, false}, {workPersistent, 16, msgSize, false},
	{workConfirmed, 16, msgSize, false}, {workStreamed, 1, msgSize, false}, {workRoundTrip, 1, msgSize, false}}

// sample is one measurement. rate is messages or round trips per second.
type sample struct {
	rate           float64
	sent, received int64
}

// matrix is one run for the performance page.
type matrix struct {
	dir   string
	d     time.Duration
	reps  int
	cells []cell // measured so far
	out   results
}

// runMatrix leaves the page unchanged unless every measurement succeeds.
func runMatrix(base string, d time.Duration, reps int) ([]Result, error) {
	if err := errors.Join(available("nats"), available("rabbit-classic")); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(base, "bench-")
	if err != nil {
		return nil, err
	}
	m := &matrix{dir: dir, d: d, reps: reps, out: results{at: map[string]int{}}}
	if *baseline != "" {
		err = m.compare(baselineCells, newQmgrd(), &qmgrdPeer{addr: freeAddr(), earlier: *baseline})
	}
	for _, tls := range []bool{false, true} {
		err = errors.Join(err, withTLS(tls, func() error {
			return errors.Join(m.compare(peerCells(tls), newQmgrd(), newNATS("always"), newRabbit("classic")), m.compareJMS())
		}))
	}
	if err != nil {
		return m.out.order, fmt.Errorf("%w\nthe servers' logs are in %s", err, dir)
	}
	return m.out.order, errors.Join(m.writePage(*pageFile), os.RemoveAll(dir))
}

// compare starts the peers and measures each cell with each of them in turn.
func (m *matrix) compare(cells []cell, peers ...Peer) error {
	dir, err := os.MkdirTemp(m.dir, "")
	if err != nil {
		return err
	}
	for _, p := range peers {
		defer p.Stop(true)
		if err := p.Start(filepath.Join(dir, p.Name())); err != nil {
			return err
		}
	}
	for _, p := range peers { // warm-up
		if _, err := m.benchOf(cells[0], p, 2*m.d).measure(cells[0]); err != nil {
			return fmt.Errorf("%s: %w", p.Name(), err)
		}
	}
	for _, c := range cells {
		m.probe(c)
		for turn := range m.reps * len(peers) {
			p := peers[(turn+turn/len(peers))%len(peers)] // each round begins with another peer
			s, err := m.benchOf(c, p, m.d).measure(c)
			if errors.Is(err, errUnsupported) {
				continue
			}
			if err := m.record(c, p.Name(), s, err); err != nil {
				return err
			}
		}
	}
	return nil
}

func (m *matrix) benchOf(c cell, p Peer, d time.Duration) *bench {
	return &bench{p: p, dir: m.dir, d: d, body: make([]byte, c.size), now: c.String(), warm: true}
}

func (b *bench) measure(c cell) (sample, error) {
	if c.work != workRoundTrip {
		rate, err := b.flow("W1", c.pairs, c.work == workPersistent, c.work == workStreamed)
		return sample{rate, b.sent, b.received}, err
	}
	if _, rabbit := b.p.(*rabbitPeer); rabbit { // the target is set against NATS
		return sample{}, errUnsupported
	}
	times, err := b.roundTrips()
	return sample{perSec(1, percentile(times, 50)), b.sent, b.received}, err
}

// probe measures the bare disk or network with the cell's message size.
func (m *matrix) probe(c cell) {
	switch b := m.benchOf(c, nil, m.d); c.work {
	case workPersistent:
		m.out.add(seriesProbe, c.String(), metricRate, "1/s", b.probe(c.pairs), "")
	case workRoundTrip:
		m.out.add(seriesProbe, c.String(), metricRate, "1/s", perSec(1, time.Duration(2e3*b.bareTrip())), "")
	}
}

// record keeps a sample, unless it failed or its counts disagree.
func (m *matrix) record(c cell, peer string, s sample, err error) error {
	if err == nil && (s.sent != s.received || s.rate <= 0) {
		err = fmt.Errorf("%d messages sent, %d received", s.sent, s.received)
	}
	if err != nil {
		return fmt.Errorf("%s, %s: %w", peer, c, err)
	}
	if !slices.Contains(m.cells, c) {
		m.cells = append(m.cells, c)
	}
	m.out.add(peer, c.String(), metricRate, "1/s", s.rate, "")
	m.out.add(peer, c.String(), metricSent, "", float64(s.sent), "")
	m.out.add(peer, c.String(), metricReceived, "", float64(s.received), "")
	fmt.Fprintf(os.Stderr, "%-48s %-16s %8.0f/s  sent %d, received %d\n", c, peer, s.rate, s.sent, s.received)
	return nil
}
