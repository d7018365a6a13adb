package apply_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/mq"
)

// maxUnsent bounds how far a producer runs ahead of its unit of work or its flush.
const maxUnsent = 8

// producer sends numbered messages to random addresses until it is stopped.
type producer struct {
	name                     string
	syncpoint, retain, async bool
	persistent               bool // otherwise the definitions decide
	addresses                []address

	conn   *mq.Conn
	random *rand.Rand
	topics map[string]*mq.Topic // an asynchronous producer keeps them open

	sent     []sentMessage
	progress atomic.Int64
	err      error
}

type sentMessage struct {
	address
	backedOut bool
}

func (p *producer) run(ctx context.Context, stop *atomic.Bool) {
	defer p.progress.Store(1 << 60) // nobody waits for a producer that has ended
	for !stop.Load() && p.err == nil && len(p.addresses) > 0 {
		p.err = p.sendSome(ctx)
		p.progress.Add(1)
	}
}

func (p *producer) sendSome(ctx context.Context) error {
	first := len(p.sent)
	to := pick(p.random, p.addresses...)
	for range 1 + p.random.IntN(maxUnsent) {
		if !p.async { // a run on one topic takes the fast paths
			to = pick(p.random, p.addresses...)
		}
		if err := p.send(ctx, to); err != nil {
			return fmt.Errorf("%s, message %d to %+v: %w", p.name, len(p.sent), to, err)
		}
		p.sent = append(p.sent, sentMessage{address: to})
	}
	switch {
	case p.async:
		return p.conn.Flush(ctx)
	case !p.syncpoint:
		return nil
	case oneIn(p.random, 5):
		for i := range p.sent[first:] {
			p.sent[first+i].backedOut = true
		}
		return p.conn.Backout(ctx)
	}
	return p.conn.Commit(ctx)
}

func (p *producer) send(ctx context.Context, to address) (err error) {
	m := mq.NewText(fmt.Sprint(p.name, " ", len(p.sent)))
	if p.persistent {
		m.Persistence = mq.Persistent
	}
	if err := m.Properties.Set("kg", int32(to.kg)); err != nil {
		return err
	}
	options := mq.PubOptions{PutOptions: mq.PutOptions{Syncpoint: p.syncpoint, Async: p.async}, Retain: p.retain}
	switch {
	case to.queue != "":
		return p.conn.Put1(ctx, to.queue, m, options.PutOptions)
	case !p.async:
		return p.conn.Publish(ctx, to.topic, m, options)
	case p.topics[to.topic] == nil:
		if p.topics[to.topic], err = p.conn.OpenTopic(ctx, to.topic); err != nil {
			return err
		}
	}
	return p.topics[to.topic].Publish(ctx, m, options)
}
