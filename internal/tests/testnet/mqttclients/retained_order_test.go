package mqttclients_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/Azure/go-amqp"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// The publisher counts up on hotTopics of the tree's topics. The body of each publication is TOPIC VALUE.
const hotTopics = 3

// orderRound is the life of one subscription.
type orderRound struct {
	*server
	t    *testing.T
	name string
	stop func() // ends the publisher, which then publishes "end"
}

// A subscriberKind subscribes to r/#, calls stop, and returns the bodies that it gets before "end". It leaves no subscription.
type subscriberKind func(r orderRound) []string

var subscriberKinds = map[string]subscriberKind{
	"managed":          mqSubscriber(mq.SubOptions{}),
	"managed durable":  mqSubscriber(mq.SubOptions{Durable: true}),
	"provided":         providedSubscriber(false),
	"provided durable": providedSubscriber(true),
	"DEFINE SUB":       definedSubscriber,
	"MQSUBRQ":          requestingSubscriber,
	"MQTT":             mqttSubscriber(false),
	"MQTT durable":     mqttSubscriber(true),
	"AMQP":             amqpSubscriber(amqp.ExpiryPolicyLinkDetach, "topic"),
	"AMQP durable":     amqpSubscriber(amqp.ExpiryPolicyNever, "topic"),
	"AMQP shared":      amqpSubscriber(amqp.ExpiryPolicyLinkDetach, "topic", "shared"),
}

// With one publisher, a subscriber's values for a topic never go backwards, and its last is the retained one.
func TestEverySubscriberEndsOnTheRetainedValue(t *testing.T) {
	testtier.Long(t)
	rounds := testtier.Rounds(4, 20)
	for _, topics := range []int{200, 600} { // less than a page, and several
		t.Run(strconv.Itoa(topics), func(t *testing.T) {
			s := newServer(t, 5)
			s.MQSC("DEFINE QLOCAL(PROVIDED) MAXDEPTH(999999)\nALTER QMODEL(SYSTEM.NDURABLE.MODEL.QUEUE) MAXDEPTH(999999)")
			p := newCounter(s, topics, testnet.Rand(t))
			for _, kind := range slices.Sorted(maps.Keys(subscriberKinds)) {
				for round := range rounds {
					got := subscriberKinds[kind](orderRound{s, t, fmt.Sprint(kind, round), p.start()})
					if err := p.check(got); err != nil {
						t.Errorf("%s, round %d: %v", kind, round, err)
					}
				}
			}
		})
	}
}

// counter is the publisher.
type counter struct {
	s        *server
	c        *mq.Conn
	random   *rand.Rand
	retained []int // by topic
}

func newCounter(s *server, topics int, random *rand.Rand) *counter {
	p := &counter{s: s, c: s.Connect(), random: random, retained: make([]int, topics)}
	for topic := range topics {
		must(s.t, p.publish(topic, 0, topic%2 == 0, true))
	}
	must(s.t, p.c.Commit(s.t.Context()))
	return p
}

func (p *counter) publish(topic, value int, isPersistent, syncpoint bool) error {
	m := persistent(fmt.Sprint(topic, value))
	if !isPersistent {
		m.Persistence = mq.NonPersistent
	}
	return p.c.Publish(p.s.t.Context(), fmt.Sprint("r/", topic), m, mq.PubOptions{Syncpoint: syncpoint, Retain: true})
}

// start publishes until stop is called.
func (p *counter) start() (stop func()) {
	random := rand.New(rand.NewPCG(p.random.Uint64(), 0))
	persistentShare, syncpoint := random.IntN(3), random.IntN(3) > 0
	var stopped atomic.Bool
	var running sync.WaitGroup
	var err error
	running.Go(func() {
		for err == nil && !stopped.Load() {
			err = p.unit(random, persistentShare, syncpoint)
		}
	})
	halt := func() {
		stopped.Store(true)
		running.Wait()
	}
	p.s.t.Cleanup(halt)
	return func() {
		halt()
		must(p.s.t, errors.Join(err, p.c.Publish(p.s.t.Context(), "r", persistent("end"), mq.PubOptions{})))
	}
}

// unit publishes a few values, of which persistentShare halves are persistent. Under syncpoint it may back them out.
func (p *counter) unit(random *rand.Rand, persistentShare int, syncpoint bool) error {
	next := slices.Clone(p.retained)
	for range 1 + random.IntN(4) {
		topic := random.IntN(hotTopics) * (len(next) - 1) / (hotTopics - 1)
		next[topic]++
		if err := p.publish(topic, next[topic], random.IntN(2) < persistentShare, syncpoint); err != nil {
			return err
		}
	}
	if syncpoint && random.IntN(5) == 0 {
		return p.c.Backout(p.s.t.Context())
	}
	p.retained = next
	return p.c.Commit(p.s.t.Context())
}

func (p *counter) check(bodies []string) error {
	last := map[int]int{}
	for _, body := range bodies {
		var topic, value int
		if _, err := fmt.Sscan(body, &topic, &value); err != nil {
			return err
		}
		if value < last[topic] {
			return fmt.Errorf("topic %d: %d follows %d", topic, value, last[topic])
		}
		last[topic] = value
	}
	for topic, want := range p.retained {
		if got, found := last[topic]; !found || got != want {
			return fmt.Errorf("topic %d: the last value is %d (found: %v), and %d is retained", topic, got, found, want)
		}
	}
	return nil
}

func untilEnd(next func() (string, error)) (bodies []string, err error) {
	for {
		body, err := next()
		if err != nil || body == "end" {
			return bodies, err
		}
		bodies = append(bodies, body)
	}
}

// getter gets under syncpoint, which saves a sync for each message. The caller must commit.
func (r orderRound) getter(q *mq.Queue) func() (string, error) {
	return func() (string, error) {
		m, err := q.Get(r.t.Context(), mq.GetOptions{Wait: testnet.Timeout, Syncpoint: true})
		if err != nil {
			return "", err
		}
		return string(m.Body), nil
	}
}

func (r orderRound) subscribe(c *mq.Conn, o mq.SubOptions) *mq.Subscription {
	o.Topic, o.Name = "r/#", r.name
	sub, err := c.Subscribe(r.t.Context(), o)
	must(r.t, err)
	return sub
}

func mqSubscriber(o mq.SubOptions) subscriberKind {
	return func(r orderRound) []string {
		c := r.Connect()
		sub := r.subscribe(c, o)
		r.stop()
		bodies, err := untilEnd(r.getter(&sub.Queue))
		must(r.t, errors.Join(err, c.Commit(r.t.Context()), sub.Remove(r.t.Context())))
		return bodies
	}
}

// readProvided has a getter on the provided queue while subscribe runs.
func (r orderRound) readProvided(subscribe func()) (bodies []string) {
	c := r.Connect()
	q, err := c.Open(r.t.Context(), "PROVIDED", mq.Input)
	must(r.t, err)
	var reading sync.WaitGroup
	reading.Go(func() { bodies, err = untilEnd(r.getter(q)) })
	subscribe()
	r.stop()
	reading.Wait()
	must(r.t, errors.Join(err, c.Commit(r.t.Context()), q.Close(r.t.Context())))
	return bodies
}

func providedSubscriber(durable bool) subscriberKind {
	return func(r orderRound) []string {
		c := r.Connect()
		q, err := c.Open(r.t.Context(), "PROVIDED", mq.Output)
		must(r.t, err)
		var sub *mq.Subscription
		bodies := r.readProvided(func() { sub = r.subscribe(c, mq.SubOptions{Queue: q, Durable: durable}) })
		must(r.t, sub.Remove(r.t.Context()))
		return bodies
	}
}

func definedSubscriber(r orderRound) []string {
	defer r.MQSC("DELETE SUB(S)")
	return r.readProvided(func() { r.MQSC("DEFINE SUB(S) TOPICSTR('r/#') DEST(PROVIDED)") })
}

func requestingSubscriber(r orderRound) (bodies []string) {
	c := r.Connect()
	sub := r.subscribe(c, mq.SubOptions{OnRequest: true})
	total := 0
	for i := range 3 {
		if i == 2 {
			r.stop()
		}
		n, err := sub.Request(r.t.Context())
		must(r.t, err)
		total += n
	}
	for range total {
		body, err := r.getter(&sub.Queue)()
		must(r.t, err)
		bodies = append(bodies, body)
	}
	must(r.t, errors.Join(c.Commit(r.t.Context()), sub.Remove(r.t.Context())))
	return bodies
}

func mqttSubscriber(durable bool) subscriberKind {
	return func(r orderRound) []string {
		c := r.connect(hello{id: r.name, durable: durable}).subscribe(1, "r/#")
		r.stop()
		bodies, _ := untilEnd(func() (string, error) { return c.receive().body, nil })
		c.unsubscribe("r/#")
		c.disconnect()
		return bodies
	}
}

func amqpSubscriber(expiry amqp.ExpiryPolicy, capabilities ...string) subscriberKind {
	return func(r orderRound) []string {
		ctx, addr := r.t.Context(), testnet.FreeAddr(r.t)
		r.MQSC(`SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('device') AUTHADD(CONNECT)
DEFINE CHANNEL(AMQP%[1]s) CHLTYPE(AMQP) LOCLADDR('127.0.0.1') PORT(%[1]s) MCAUSER('device')
START CHANNEL(AMQP%[1]s)`, portOf(addr))
		conn, err := amqp.Dial(ctx, "amqp://"+addr, &amqp.ConnOptions{ContainerID: r.name})
		must(r.t, err)
		defer conn.Close()
		session, err := conn.NewSession(ctx, nil)
		must(r.t, err)
		link, err := session.NewReceiver(ctx, "r/#", &amqp.ReceiverOptions{Name: r.name, Credit: 100, SourceExpiryPolicy: expiry,
			SourceCapabilities: capabilities})
		must(r.t, err)
		r.stop()
		bodies, err := untilEnd(func() (string, error) {
			m, err := link.Receive(ctx, nil)
			if err != nil {
				return "", err
			}
			body, isText := m.Value.(string)
			if !isText {
				body = string(m.GetData())
			}
			return body, link.AcceptMessage(ctx, m)
		})
		must(r.t, errors.Join(err, link.Close(ctx)))
		return bodies
	}
}
