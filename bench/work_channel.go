package main

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/mq"
)

const (
	channelBacklog   = 50_000
	channelBatch     = 50
	idleChannelCount = 500

	metricMoved      = "persistent, server to server"
	metricLocalPuts  = "persistent local puts, batches of 50"
	metricIdleMemory = "RSS growth with 500 idle channels"
)

// channel measures how fast a backlog of persistent messages moves from one server to another.
func (b *bench) channel() error {
	s, err := b.moveBacklog(*channelRoundTrip)
	if err == nil {
		b.put(metricMoved, "msg/s", s.rate)
	}
	return err
}

func (b *bench) moveBacklog(roundTrip time.Duration) (s sample, err error) {
	switch p := b.p.(type) {
	case *qmgrdPeer:
		err = b.withPartner(p, 1, roundTrip, func(to *qmgrdPeer) error { return b.qmgrdChannel(p, to, &s) })
	case *rabbitPeer:
		err = b.shovel(p.kind, roundTrip, &s)
	default:
		err = errUnsupported
	}
	return s, err
}

// timeArrival records the rate from the first tenth of the backlog to its end, which leaves out connecting.
func (s *sample) timeArrival(depth func() (int, error)) error {
	var began time.Time
	before := 0
	for deadline := time.Now().Add(3 * time.Minute); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		switch n, err := depth(); {
		case err != nil:
			return err
		case n >= channelBacklog && before == 0:
			return errors.New("the backlog arrived before timing began")
		case n >= channelBacklog:
			*s = sample{float64(n-before) / time.Since(began).Seconds(), channelBacklog, int64(n)}
			return nil
		case n >= channelBacklog/10 && before == 0:
			began, before = time.Now(), n
		}
	}
	return errors.New("the backlog did not arrive")
}

// forChannels runs a script n times, with # replaced by 0 to n-1.
func (p *qmgrdPeer) forChannels(n int, script string) error {
	var all strings.Builder
	for i := range n {
		all.WriteString(strings.ReplaceAll(script, "#", strconv.Itoa(i)) + "\n")
	}
	return p.mqsc(all.String())
}

// withPartner starts two queue managers with n channels C#. Remote queue R# leads through C# to queue W1.
func (b *bench) withPartner(from *qmgrdPeer, n int, roundTrip time.Duration, measure func(to *qmgrdPeer) error) error {
	to := &qmgrdPeer{addr: freeAddr(), earlier: from.earlier}
	defer to.Stop(true)
	home, err := os.MkdirTemp(b.dir, "channel")
	if err != nil {
		return err
	}
	partner, stop, err := distant(to.addr, roundTrip)
	if err != nil {
		return err
	}
	defer stop()
	if err := errors.Join(from.Start(home), to.Start(home+"-to")); err != nil {
		return err
	}
	for _, p := range []Peer{from, to} { // a port is bound before its queue manager is ready
		c, err := p.Connect()
		if err != nil {
			return err
		}
		c.Close()
	}
	err = errors.Join(to.forChannels(n, "DEFINE CHANNEL(C#) CHLTYPE(RCVR) "+*channelAttrs+"\nDEFINE QREMOTE(X#) RQMNAME("+qmgrdName+")"),
		from.forChannels(n, "DEFINE QLOCAL(X#) USAGE(XMITQ) MAXDEPTH(999999999)\nDEFINE QREMOTE(R#) RNAME(W1) RQMNAME(X#)\n"+
			"DEFINE CHANNEL(C#) CHLTYPE(SDR) XMITQ(X#) CONNAME('"+strings.Replace(partner, ":", "(", 1)+")') "+*channelAttrs))
	if err != nil {
		return err
	}
	return measure(to)
}

// putBacklog puts asynchronously, as the fastest client would, and commits each batch.
func (b *bench) putBacklog(p *qmgrdPeer, queue string) error {
	c, err := dialQmgrd(p.addr)
	if err != nil {
		return err
	}
	defer c.Close()
	q, err := c.Open(bg, queue, mq.Output)
	for i := 1; err == nil && i <= channelBacklog; i++ {
		if err = q.Put(bg, qmgrdMessage(b.body, true), mq.PutOptions{Async: true, Syncpoint: true}); err == nil && i%channelBatch == 0 {
			err = c.Commit(bg)
		}
	}
	return err
}

func (b *bench) qmgrdChannel(from, to *qmgrdPeer, s *sample) error {
	began := time.Now()
	if err := b.putBacklog(from, "W1"); err != nil {
		return err
	}
	b.put(metricLocalPuts, "msg/s", channelBacklog/time.Since(began).Seconds())
	c, err := dialQmgrd(to.addr)
	if err != nil {
		return err
	}
	defer c.Close()
	q, err := c.Open(bg, "W1", mq.InquireMode)
	if err = errors.Join(err, b.putBacklog(from, "R0"), from.forChannels(1, "START CHANNEL(C#)")); err != nil {
		return err
	}
	return s.timeArrival(func() (int, error) {
		a, err := q.Inquire(bg, mq.CurrentDepth)
		return a.Int(mq.CurrentDepth), err
	})
}

func (b *bench) idleChannels() error {
	from, ok := b.p.(*qmgrdPeer)
	if !ok {
		return errUnsupported
	}
	return b.withPartner(from, idleChannelCount, 0, func(to *qmgrdPeer) error {
		sending, receiving := rss(from.Pid()), rss(to.Pid())
		if err := from.forChannels(idleChannelCount, "START CHANNEL(C#)"); err != nil {
			return err
		}
		time.Sleep(3 * time.Second)
		growth := max(rss(from.Pid())-sending, rss(to.Pid())-receiving)
		if from.forChannels(idleChannelCount, "DISPLAY CHSTATUS(C#) WHERE(STATUS EQ RUNNING)") != nil {
			return errors.New("not all channels are running")
		}
		b.put(metricIdleMemory, "MiB", growth)
		return nil
	})
}

// shovel moves the backlog between two brokers, with confirms and the shovel's default prefetch.
func (b *bench) shovel(kind string, roundTrip time.Duration, s *sample) error {
	from, to := &rabbitPeer{kind: kind, plugins: "rabbitmq_shovel"}, &rabbitPeer{kind: kind, node: 1}
	defer from.Stop(true)
	defer to.Stop(true)
	home, err := os.MkdirTemp(b.dir, "shovel")
	if err != nil {
		return err
	}
	partner, stop, err := distant(to.addr(), roundTrip)
	if err != nil {
		return err
	}
	defer stop()
	if err := errors.Join(from.Start(home), to.Start(home+"-to")); err != nil {
		return err
	}
	source, err := from.Connect()
	if err != nil {
		return err
	}
	defer source.Close()
	conn, err := to.Connect()
	if err != nil {
		return err
	}
	defer conn.Close()
	target := conn.(*rabbitConn)
	queue, err := target.declare("W1", true)
	for i := 0; err == nil && i < channelBacklog; i++ {
		err = source.PutAsync("W1", b.body, true)
	}
	ctl := from.control(home, "set_parameter", "shovel", "bench",
		fmt.Sprintf(`{"src-uri":"amqp://","src-queue":%q,"dest-uri":"amqp://%s","dest-queue":%[1]q,"ack-mode":"on-confirm",`+
			`"src-predeclared":true,"dest-predeclared":true}`, queue, partner))
	if err = errors.Join(err, source.Flush(), ctl.Start()); err != nil {
		return err
	}
	return errors.Join(s.timeArrival(target.depth(queue)), ctl.Wait())
}
