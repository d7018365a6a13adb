package main

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/mq"
)

// tracedPeer is qmgrd with OTELTRAC(ON) and a collector that discards the spans. One confirmed put in a hundred has a sampled context.
type tracedPeer struct {
	qmgrdPeer
	unsampled bool // the other puts have a context too, as those of an instrumented application do
	collector *httptest.Server
	exports   atomic.Int64
}

func newTraced(unsampled bool) func() Peer {
	return func() Peer { return &tracedPeer{qmgrdPeer: qmgrdPeer{addr: freeAddr()}, unsampled: unsampled} }
}

func (p *tracedPeer) Name() string {
	if p.unsampled {
		return "qmgrd-contexts"
	}
	return "qmgrd-traced"
}

func (p *tracedPeer) Start(dir string) error {
	p.collector = httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if _, err := io.Copy(io.Discard, r.Body); err == nil {
			p.exports.Add(1)
		}
	}))
	// The delay is short so that even a short measurement includes exports.
	for name, value := range map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": p.collector.URL, "OTEL_BSP_SCHEDULE_DELAY": "500"} {
		os.Setenv(name, value)
		defer os.Unsetenv(name)
	}
	if err := p.qmgrdPeer.Start(dir); err != nil {
		return err
	}
	return runIn(dir, "ALTER QMGR OTELTRAC(ON)\n", filepath.Join(filepath.Dir(p.program()), "runmqsc"), qmgrdName)
}

func (p *tracedPeer) Stop(hard bool) error {
	err := p.qmgrdPeer.Stop(hard)
	if p.collector != nil {
		p.collector.Close()
		p.collector = nil
		fmt.Fprintf(os.Stderr, "  %s: the collector received %d batches\n", p.Name(), p.exports.Load())
	}
	return err
}

func (p *tracedPeer) Connect() (Conn, error) {
	c, err := p.qmgrdPeer.Connect()
	if err != nil {
		return nil, err
	}
	return tracedConn{c.(*qmgrdConn), p.unsampled}, nil
}

type tracedConn struct {
	*qmgrdConn
	unsampled bool
}

func (c tracedConn) Put(name string, body []byte, persistent bool) error {
	flags := "00"
	if rand.N(100) == 0 {
		flags = "01"
	} else if !c.unsampled {
		return c.qmgrdConn.Put(name, body, persistent)
	}
	m := qmgrdMessage(body, persistent)
	q, err := c.queue(name)
	err = errors.Join(err, m.Properties.Set("traceparent", fmt.Sprintf("00-%032x-%016[1]x-%s", rand.Uint64()|1, flags)))
	if err != nil {
		return err
	}
	return q.Put(bg, m, mq.PutOptions{})
}
