package main

import (
	"cmp"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"time"
	"unsafe"

	"github.com/qmgrd/qmgrd/mq"
)

var scalingMatch = flag.String("scaling", "", "scaling: only the rows whose name contains this text")

// scalingRow is work whose CPU time is measured at two sizes.
type scalingRow struct {
	name         string
	small, large int
	// prepare returns a step, which does the work some times.
	prepare func(r *scalingRun, size int) (step func() (times int, err error))
}

const (
	byKey   = "type = 'reply' AND n = %d"
	byRange = "n BETWEEN %d AND %[1]d.5"
)

var scalingRows = []scalingRow{
	{"A reply among waiting selectors with `=`", 100, 1000, replies(byKey)},
	{"A reply among waiting selectors with BETWEEN", 100, 1000, replies(byRange)},
	{"Put, open with a selector, get and close, behind queued messages", 10_000, 100_000, behindBacklog},
	{"Put and get by GroupId, behind queued groups", 10_000, 100_000, behindGroups},
	{"A publication to one of the subscriptions, selected with `=`", 300, 3000, publications(byKey)},
	{"A publication to one of the subscriptions, selected with BETWEEN", 300, 3000, publications(byRange)},
	{"A second of 1,000 idle connections with two consumers, by selectors on each", 0, 1, idleConsumers},
	{"`DISPLAY CONN` of one of the connections", 100, 10_000, displayOne},
	{"A scrape of `/metrics`, by connections", 1000, 10_000, scrapes},
}

// scalingRun is one measurement on a new queue manager. It keeps the first error of its preparation.
type scalingRun struct {
	peer  *qmgrdPeer
	body  []byte
	conns []*mq.Conn
	err   error
}

func scalingMetric(row scalingRow, size int) string { return fmt.Sprintf("%s: %d", row.name, size) }

// scaling measures qmgrd's CPU time for each row, with nonpersistent messages.
func (b *bench) scaling() error {
	peer, ok := b.p.(*qmgrdPeer)
	if !ok {
		return errUnsupported
	}
	for _, row := range scalingRows {
		if !strings.Contains(row.name, *scalingMatch) {
			continue
		}
		for _, size := range []int{row.small, row.large} {
			if err := b.startEmpty(); err != nil {
				return err
			}
			each, err := (&scalingRun{peer: peer, body: b.body}).measure(row, size, b.d)
			if err != nil {
				return fmt.Errorf("%s: %w", scalingMetric(row, size), err)
			}
			b.put(scalingMetric(row, size), "µs", float64(each)/float64(time.Microsecond))
		}
	}
	return nil
}

func (r *scalingRun) measure(row scalingRow, size int, d time.Duration) (time.Duration, error) {
	defer func() {
		r.peer.Stop(true) // first, so that it does not log each connection
		for _, c := range r.conns {
			c.Close()
		}
	}()
	step := row.prepare(r, size)
	if r.err != nil {
		return 0, r.err
	}
	if _, err := step(); err != nil { // it builds the indexes
		return 0, err
	}
	total, before := 0, exactCPU(r.peer.Pid())
	for start := time.Now(); time.Since(start) < d; {
		times, err := step()
		if err != nil {
			return 0, err
		}
		total += times
	}
	return (exactCPU(r.peer.Pid()) - before) / time.Duration(total), nil
}

// exactCPU reads the CPU clock of a process. The ticks that cpu reads are too coarse for an idle one.
func exactCPU(pid int) time.Duration {
	const schedulerClock = 2
	var t syscall.Timespec
	syscall.Syscall(syscall.SYS_CLOCK_GETTIME, uintptr(^pid<<3|schedulerClock), uintptr(unsafe.Pointer(&t)), 0)
	return time.Duration(t.Nano())
}

func (r *scalingRun) connect() (c *mq.Conn) {
	if r.err != nil {
		return nil
	}
	if c, r.err = dialQmgrd(r.peer.addr); r.err == nil {
		r.conns = append(r.conns, c)
	}
	return c
}

func (r *scalingRun) open(c *mq.Conn, name string, mode mq.OpenMode, selector string) (q *mq.Queue) {
	if r.err == nil {
		q, r.err = c.OpenWith(bg, name, mode, mq.OpenOptions{Selector: selector})
	}
	return q
}

func (r *scalingRun) message(n int) *mq.Message {
	m := qmgrdMessage(r.body, false)
	r.err = cmp.Or(r.err, m.Properties.Set("type", "reply"), m.Properties.Set("n", int32(n)))
	return m
}

// fill queues n messages.
func (r *scalingRun) fill(c *mq.Conn, q *mq.Queue, n int, message func(i int) *mq.Message) {
	for i := 0; i < n && r.err == nil; i++ {
		r.err = q.Put(bg, message(i), mq.PutOptions{Async: true})
	}
	if r.err == nil {
		r.err = c.Flush(bg)
	}
}

// wantNumber checks the result of a get.
func wantNumber(n int, m *mq.Message, err error) error {
	if err != nil {
		return err
	}
	if got, _ := m.Properties.Get("n"); got != int32(n) {
		return fmt.Errorf("selector %d received message %v", n, got)
	}
	return nil
}

func replies(selector string) func(*scalingRun, int) func() (int, error) {
	return func(r *scalingRun, getters int) func() (int, error) {
		results := make(chan error, 2*getters)
		for n := range getters {
			q := r.open(r.connect(), "REP", mq.InputShared, fmt.Sprintf(selector, n))
			if r.err != nil {
				return nil
			}
			go func() {
				for err := error(nil); err == nil; results <- err {
					m, failure := q.Get(bg, mq.GetOptions{Wait: mq.Forever, Properties: true})
					err = wantNumber(n, m, failure)
				}
			}()
		}
		out, n := r.open(r.connect(), "REP", mq.Output, ""), 0
		return func() (int, error) {
			n = (n + 37) % getters
			if err := out.Put(bg, r.message(n), mq.PutOptions{}); err != nil {
				return 0, err
			}
			return 1, <-results
		}
	}
}

func behindBacklog(r *scalingRun, depth int) func() (int, error) {
	c := r.connect()
	out, n := r.open(c, "deep", mq.Output, ""), depth
	r.fill(c, out, depth, r.message)
	return func() (int, error) {
		n++
		r.err = out.Put(bg, r.message(n), mq.PutOptions{})
		in := r.open(c, "deep", mq.InputShared, fmt.Sprintf(byKey, n))
		if r.err != nil {
			return 0, r.err
		}
		m, err := in.Get(bg, mq.GetOptions{Properties: true})
		return 1, cmp.Or(wantNumber(n, m, err), in.Close(bg))
	}
}

func behindGroups(r *scalingRun, groups int) func() (int, error) {
	lastInGroup := func(n int) *mq.Message {
		m := qmgrdMessage(r.body, false)
		binary.BigEndian.PutUint64(m.GroupID[:], uint64(n+1))
		m.Flags, m.Seq = mq.LastInGroup, 1
		return m
	}
	c := r.connect()
	q, n := r.open(c, "deep", mq.Output|mq.InputShared, ""), groups
	r.fill(c, q, groups, lastInGroup)
	return func() (int, error) {
		n++
		m := lastInGroup(n)
		if err := q.Put(bg, m, mq.PutOptions{}); err != nil {
			return 0, err
		}
		_, err := q.Get(bg, mq.GetOptions{GroupID: m.GroupID})
		return 1, err
	}
}

func publications(selector string) func(*scalingRun, int) func() (int, error) {
	return func(r *scalingRun, subscriptions int) func() (int, error) {
		const perConnection = 100 // fewer than MAXHANDS
		for n := 0; n < subscriptions; n += perConnection {
			c := r.connect()
			q := r.open(c, "REP", mq.Output, "")
			for i := n; i < n+perConnection && r.err == nil; i++ {
				_, r.err = c.Subscribe(bg, mq.SubOptions{Topic: "selected", Selector: fmt.Sprintf(selector, i), Queue: q})
			}
		}
		c := r.connect()
		in, n := r.open(c, "REP", mq.InputShared, ""), 0
		var topic *mq.Topic
		if r.err == nil {
			topic, r.err = c.OpenTopic(bg, "selected")
		}
		return func() (int, error) {
			n = (n + 37) % subscriptions
			if err := topic.Publish(bg, r.message(n), mq.PubOptions{}); err != nil {
				return 0, err
			}
			m, err := in.Get(bg, mq.GetOptions{Properties: true})
			return 1, wantNumber(n, m, err)
		}
	}
}

func idleConsumers(r *scalingRun, selectors int) func() (int, error) {
	for n := range 1000 {
		c := r.connect()
		for _, selector := range []string{"", strings.Repeat(fmt.Sprintf(byKey, n), selectors)} {
			q := r.open(c, "REP", mq.InputShared|mq.ReadAhead, selector)
			if r.err != nil {
				return nil
			}
			if _, err := q.Get(bg, mq.GetOptions{}); !errors.Is(err, mq.NoMsgAvailable) { // its request for messages stays open
				r.err = fmt.Errorf("a get from the empty queue returned %v", err)
			}
		}
	}
	return func() (int, error) {
		time.Sleep(time.Second)
		return 1, nil
	}
}

func displayOne(r *scalingRun, connections int) func() (int, error) {
	for range connections {
		r.connect()
	}
	const commands = 200
	return func() (int, error) {
		id := r.conns[connections/2].ID()
		script := strings.Repeat(fmt.Sprintf("DISPLAY CONN(%X)\n", id[16:]), commands)
		return commands, runIn(r.peer.data, script, filepath.Join(filepath.Dir(r.peer.program()), "runmqsc"), qmgrdName)
	}
}

func scrapes(r *scalingRun, connections int) func() (int, error) {
	for range connections {
		r.connect()
	}
	client := adminClient(r.peer.data)
	return func() (int, error) {
		reply, err := client.Get("http://localhost/metrics")
		if err != nil {
			return 0, err
		}
		defer reply.Body.Close()
		if reply.StatusCode != http.StatusOK {
			return 0, errors.New(reply.Status)
		}
		_, err = io.Copy(io.Discard, reply.Body)
		return 1, err
	}
}

// measureScaling takes one sample of each row for the page.
func (m *matrix) measureScaling() error {
	b := m.benchOf(cell{size: msgSize}, newQmgrd())
	b.warm, b.out, b.now = false, &m.out, "scaling"
	defer b.p.Stop(true)
	return b.scaling()
}

func (m *matrix) scalingTable() string {
	var b strings.Builder
	fmt.Fprintf(&b, "Each figure is qmgrd's CPU time in one sample of %s.\n\n| Work | Sizes | CPU time, µs | Growth |\n|---|--:|--:|--:|\n", m.d)
	for _, row := range scalingRows {
		small, measured := m.out.at[resultKey("qmgrd", "scaling", scalingMetric(row, row.small))]
		if !measured {
			continue
		}
		from, to := m.out.order[small].Value, m.out.order[m.out.at[resultKey("qmgrd", "scaling", scalingMetric(row, row.large))]].Value
		fmt.Fprintf(&b, "| %s | %s and %s | %s and %s | %.1f |\n", row.name, rounded(float64(row.small)), rounded(float64(row.large)),
			rounded(from), rounded(to), to/from)
	}
	return b.String()
}
