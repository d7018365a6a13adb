package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/qmgrd/qmgrd/mq"
)

// Each product's way to pass publications down a tree of servers, with a sync on each.

// hierarchy connects queue managers QM0, QM1 and so on. The peer viaChannels puts to the last one's queue, over the same channels.
func (t *trial) hierarchy(shape tree) (*route, []*qmgrdConn, error) {
	r, nodes := &route{}, make([]*qmgrdConn, len(shape))
	for i, parent := range shape {
		c, err := t.startQmgrd(fmt.Sprint("QM", i))
		if err == nil && parent >= 0 {
			above := nodes[parent].peer
			err = cmp.Or(startChannel(above, c.peer), startChannel(c.peer, above), c.peer.mqsc("ALTER QMGR PARENT("+above.manager+")"))
		}
		if err == nil && shape.isLeaf(i) {
			err = c.peer.mqsc("DEFINE SUB(BENCH) TOPICSTR('" + durableTopic + "') DEST(IN)")
			r.leaves = append(r.leaves, c.depth("IN"))
		}
		if err != nil {
			return nil, nil, err
		}
		nodes[i] = c
	}
	root, body := nodes[0], make([]byte, msgSize)
	topic, err := root.topic(durableTopic)
	r.send = func(n int) error {
		root.pending += n
		return repeatAndFlush(root, n, func(int) error {
			return topic.Publish(bg, qmgrdMessage(body, true), mq.PubOptions{PutOptions: mq.PutOptions{Async: true, Syncpoint: true}})
		})
	}
	if err == nil && t.peer == viaChannels {
		err = root.peer.mqsc(fmt.Sprintf("DEFINE QREMOTE(OUT) RNAME(IN) RQMNAME(QM%d) XMITQ(QM1)", len(shape)-1))
		r.send = func(n int) error { return root.putAll("OUT", n, body, true) }
	}
	if err != nil {
		return nil, nil, err
	}
	return r, nodes, r.open()
}

// sourcedStreams connects NATS servers as leaf nodes. Each has its own JetStream domain, and a stream whose source is its parent's.
func (t *trial) sourcedStreams(shape tree) (*route, error) {
	name := func(node int) string { return fmt.Sprint("N", node) }
	leafAddr := func(node int) string { return fmt.Sprint("127.0.0.1:", 24252+node) }
	r, body := &route{}, make([]byte, msgSize)
	for i, parent := range shape {
		config, remotes := jetstream.StreamConfig{Name: name(i), Storage: jetstream.FileStorage}, ""
		if parent < 0 {
			config.Subjects, config.AllowAtomicPublish = []string{"tree"}, true
		} else {
			config.Sources = []*jetstream.StreamSource{{Name: name(parent), Domain: name(parent)}}
			remotes = fmt.Sprintf(`remotes: [{url: "nats://%s", compression: off}]`, leafAddr(parent))
		}
		p := &natsPeer{sync: "always", node: i, domain: name(i),
			config: fmt.Sprintf("server_name: %s\nleafnodes {\n listen: %s\n compression: off\n %s\n}\n", name(i), leafAddr(i), remotes)}
		t.own(&p.proc)
		if err := p.Start(filepath.Join(t.dir, name(i))); err != nil {
			return nil, err
		}
		conn, err := t.connect(p)
		if err != nil {
			return nil, err
		}
		c := conn.(*natsConn)
		stream, err := c.js.CreateStream(bg, config)
		switch {
		case err != nil:
			return nil, err
		case parent < 0:
			r.send = func(n int) error {
				return repeatAndFlush(c, n, func(int) error { return c.addToBatch(&nats.Msg{Subject: "tree", Data: body}) })
			}
		case shape.isLeaf(i):
			r.leaves = append(r.leaves, streamDepth(stream))
		}
	}
	return r, r.open()
}

func streamDepth(stream jetstream.Stream) counter {
	return func() (int, error) {
		info, err := stream.Info(bg)
		if err != nil {
			return 0, err
		}
		return int(info.State.Msgs), nil
	}
}

// federatedExchange defines a broker whose amq.fanout has an upstream. Publications wait there on a quorum queue.
const federatedExchange = `{
"vhosts": [{"name": "/"}],
"users": [{"name": "guest", "password": "guest", "tags": []}],
"permissions": [{"user": "guest", "vhost": "/", "configure": ".*", "write": ".*", "read": ".*"}],
"parameters": [{"vhost": "/", "component": "federation-upstream", "name": "parent",
  "value": {"uri": "amqp://%s", "ack-mode": "on-confirm", "queue-type": "quorum", "max-hops": 2}}],
"policies": [{"vhost": "/", "name": "tree", "pattern": "^amq.fanout$", "apply-to": "exchanges", "priority": 0,
  "definition": {"federation-upstream": "parent"}}]
}`

func (t *trial) federation(shape tree) (*route, error) {
	r, body := &route{}, make([]byte, msgSize)
	for i, parent := range shape {
		p, home := &rabbitPeer{kind: "quorum", node: i, plugins: "rabbitmq_exchange_federation"}, filepath.Join(t.dir, strconv.Itoa(i))
		t.cleanup(func() { p.epmd.Stop(true) })
		t.own(&p.proc)
		if parent >= 0 {
			p.config = "load_definitions = " + home + ".json\n"
			definitions := fmt.Appendf(nil, federatedExchange, (&rabbitPeer{node: parent}).addr())
			if err := os.WriteFile(home+".json", definitions, 0o600); err != nil {
				return nil, err
			}
		}
		if err := p.Start(home); err != nil {
			return nil, err
		}
		conn, err := t.connect(p)
		if err != nil {
			return nil, err
		}
		c := conn.(*rabbitConn)
		if parent < 0 {
			r.send = func(n int) error {
				return repeatAndFlush(c, n, func(int) error { return c.PublishDurably(body, true) })
			}
		}
		if shape.isLeaf(i) {
			queue, err := c.declare("IN", true)
			if err := cmp.Or(err, c.plain.QueueBind(queue, "", "amq.fanout", false, nil)); err != nil {
				return nil, err
			}
			r.leaves = append(r.leaves, c.depth(queue))
		}
	}
	return r, r.open()
}
