package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/qmgrd/qmgrd/mq"
)

const unlimitedDepth = " MAXDEPTH(999999999)"

// newQmgrd returns a queue manager that will run the program of the trial's peer.
func (t *trial) newQmgrd(name string) *qmgrdPeer {
	p := &qmgrdPeer{addr: freeAddr(), manager: name}
	if t.peer == "earlier" {
		p.earlier = *baseline
	}
	return p
}

// startQmgrd creates and starts a queue manager that has the queue IN, and connects to it.
func (t *trial) startQmgrd(name string, createFlags ...string) (*qmgrdConn, error) {
	p := t.newQmgrd(name)
	t.own(&p.proc)
	if err := runIn(t.dir, "", append([]string{p.program(), "create", name}, createFlags...)...); err != nil {
		return nil, err
	}
	script := filepath.Join(t.dir, name+".mqsc")
	ini := *qmgrdIni
	if t.webSockets {
		ini += "\nMQTT:\n WebSocketOrigins=http://localhost\n"
	}
	err := cmp.Or(extendIni(t.dir, name, ini), os.WriteFile(script, []byte(clientAccess()+"DEFINE QLOCAL(IN)"+unlimitedDepth+"\n"), 0o600))
	if err != nil {
		return nil, err
	}
	return t.runQmgrd(p, "--mqsc", script)
}

func (t *trial) runQmgrd(p *qmgrdPeer, flags ...string) (*qmgrdConn, error) {
	if err := p.startWith(t.dir, flags...); err != nil {
		return nil, err
	}
	c, err := t.connect(p)
	if err != nil {
		return nil, err
	}
	return c.(*qmgrdConn), nil
}

// depth counts the messages on a queue, including uncommitted ones.
func (c *qmgrdConn) depth(queue string) counter {
	q, err := c.c.Open(bg, queue, mq.InquireMode)
	return func() (int, error) {
		if err != nil {
			return 0, err
		}
		a, err := q.Inquire(bg, mq.CurrentDepth)
		return a.Int(mq.CurrentDepth), err
	}
}

// putAll puts n messages asynchronously, and waits until they are stored.
func (c *qmgrdConn) putAll(queue string, n int, body []byte, persistent bool) error {
	return repeatAndFlush(c, n, func(int) error { return c.PutAsync(queue, body, persistent) })
}

func repeatAndFlush(c Conn, n int, send func(i int) error) error {
	for i := range n {
		if err := send(i); err != nil {
			return err
		}
	}
	return c.Flush()
}

// startChannel starts the channel FROM.TO, whose transmission queue has the name of its target.
func startChannel(from, to *qmgrdPeer) error {
	name := from.manager + "." + to.manager
	return cmp.Or(to.mqsc("DEFINE CHANNEL("+name+") CHLTYPE(RCVR) "+*channelAttrs),
		from.mqsc("DEFINE QLOCAL("+to.manager+") USAGE(XMITQ)"+unlimitedDepth,
			fmt.Sprintf("DEFINE CHANNEL(%s) CHLTYPE(SDR) XMITQ(%s) CONNAME('%s)') %s", name, to.manager,
				strings.Replace(to.addr, ":", "(", 1), *channelAttrs),
			"START CHANNEL("+name+")"))
}
