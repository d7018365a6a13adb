package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"
)

var (
	pageFile = flag.String("page", "", "measure the rows of this performance page, and update it")
	baseline = flag.String("baseline", "", "an earlier qmgrd program, which is the peer 'earlier'")
)

const (
	workPersistent = "persistent"
	workStreamed   = "nonpersistent, streamed"
	workRoundTrip  = "request/reply"
	workFanOut     = "durable subscriptions"
	workBacklog    = "backlog"
	workJMS        = "JMS transacted request/reply"
	workSelectors  = "JMS replies by selector"

	metricRate     = "rate"
	metricSent     = "sent"
	metricReceived = "received"

	smallSize = 2 << 10
)

// cell is one row of the performance page.
type cell struct {
	work                 string
	producers, consumers int
	size                 int
	variant              string // such as TLS
}

func (c cell) String() string {
	s := fmt.Sprintf("%s, %d+%d, %s", c.work, c.producers, c.consumers, sizeName(c.size))
	if c.variant != "" {
		s += ", " + c.variant
	}
	return s
}

func sizeName(n int) string {
	if n >= 1<<20 {
		return fmt.Sprintf("%d MiB", n>>20)
	}
	return fmt.Sprintf("%d KiB", n>>10)
}

func persistent(pairs, size int, variant string) cell {
	return cell{workPersistent, pairs, pairs, size, variant}
}

func backlogOf(size int, variant string) cell { return cell{workBacklog, 1, 1, size, variant} }

// comparison is a set of servers that run side by side, and the rows that they are measured for.
type comparison struct {
	peers []string
	tls   bool
	cells []cell
}

// comparisons use RabbitMQ's quorum queues, because its other queue types confirm a message before it is synced.
// The rows with and without TLS come first, each on new servers, so that neither follows the disk load of large messages.
var comparisons = []comparison{
	{peers: []string{"qmgrd", "nats", "rabbit-quorum"}, cells: []cell{persistent(16, smallSize, "")}},
	{peers: []string{"qmgrd", "nats", "rabbit-quorum"}, tls: true, cells: []cell{persistent(16, smallSize, "TLS")}},
	{peers: []string{"qmgrd", "nats", "rabbit-quorum"}, cells: []cell{
		persistent(1, smallSize, ""), persistent(1, 200<<10, ""), persistent(1, 2<<20, ""),
		persistent(16, 200<<10, ""), persistent(16, 2<<20, ""),
		backlogOf(120<<10, ""), backlogOf(1<<20, "")}},
	{peers: []string{"qmgrd-ha", "nats-cluster", "rabbit-cluster"}, cells: []cell{
		persistent(1, smallSize, "replicated"), persistent(16, smallSize, "replicated"),
		backlogOf(120<<10, "replicated"), backlogOf(1<<20, "replicated")}},
	{peers: []string{"qmgrd-group", "rabbit-cluster"}, cells: []cell{persistent(16, smallSize, "shared queue")}},
	{peers: []string{"qmgrd-amqp", "artemis-nio"}, cells: []cell{persistent(16, smallSize, "AMQP 1.0")}},
	{peers: []string{"qmgrd", "nats"}, cells: []cell{
		{workStreamed, 1, 1, msgSize, ""}, {workStreamed, 16, 16, msgSize, ""}, {workRoundTrip, 1, 1, smallSize, ""},
		{workFanOut, 1, 100, msgSize, ""}}},
}

// sample is one measurement. rate is messages or round trips per second.
type sample struct {
	rate           float64
	sent, received int64
}

// matrix is one run for a section of the performance page.
type matrix struct {
	dir   string
	d     time.Duration
	reps  int
	cells []cell // measured so far
	out   results

	partRows []partRow // measured so far
}

func comparedPeers() []string {
	var names []string
	for _, c := range comparisons {
		names = append(names, c.peers...)
	}
	return names
}

func (m *matrix) compareRates() error {
	var err error
	for _, c := range comparisons {
		err = errors.Join(err, withTLS(c.tls, func() error { return m.compare(c) }))
	}
	return errors.Join(err, withTLS(true, func() error { return m.compareJMS(cell{workJMS, 8, 8, smallSize, "TLS"}) }))
}

// compare starts the servers and measures each row with each of them in turn.
func (m *matrix) compare(set comparison) error {
	syscall.Sync() // pending writes of a build or of earlier servers must not count against these
	var servers []Peer
	for _, name := range set.peers {
		p := peers[name]()
		defer p.Stop(true)
		b := m.benchOf(set.cells[0], p)
		err := b.startEmpty()
		if err == nil {
			err = b.warmUp()
		}
		if err == nil {
			_, err = b.measure(set.cells[0])
		}
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		servers = append(servers, p)
	}
	for _, c := range set.cells {
		for turn := range m.reps * len(servers) {
			p := servers[(turn+turn/len(servers))%len(servers)] // each round begins with another server
			if err := m.takeSample(c, p); err != nil {
				return err
			}
		}
	}
	return nil
}

func (m *matrix) takeSample(c cell, p Peer) error {
	b := m.benchOf(c, p)
	if c.work != workBacklog {
		s, err := b.measure(c)
		return m.record(c, p.Name(), s, err)
	}
	b.warm, b.out = false, &m.out
	if err := b.backlog(); err != nil {
		return fmt.Errorf("%s, %s: %w", p.Name(), c, err)
	}
	return nil
}

func (m *matrix) benchOf(c cell, p Peer) *bench {
	return &bench{p: p, dir: m.dir, d: m.d, body: make([]byte, c.size), now: c.String(), warm: true}
}

// startEmpty starts the server, or restarts it, on a new directory.
func (b *bench) startEmpty() error {
	dir, err := os.MkdirTemp(b.dir, b.p.Name())
	if err == nil {
		err = b.p.Stop(true)
	}
	if err != nil {
		return err
	}
	return b.p.Start(dir)
}

func (b *bench) measure(c cell) (sample, error) {
	var rate float64
	var err error
	switch c.work {
	case workRoundTrip:
		var times []time.Duration
		times, err = b.roundTrips()
		rate = perSec(1, percentile(times, 50))
	case workFanOut:
		if err = b.startEmpty(); err == nil {
			rate, err = b.fanDurably(c.consumers, true, false)
		}
	default:
		rate, err = b.flow("W1", c.producers, c.work == workPersistent, c.work == workStreamed)
	}
	return sample{rate, b.sent, b.received}, err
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
