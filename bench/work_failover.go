package main

import (
	"errors"
	"fmt"
	"time"
)

// failoverSamples is how often each kind of takeover is timed at each depth.
const failoverSamples = 5

// failover times how long a replicated queue manager commits nothing after kill -9 and after a switchover,
// first without messages and then with -big queued.
func (b *bench) failover() error {
	p, ok := b.p.(*qmgrdHA)
	if !ok {
		return errUnsupported
	}
	if err := b.startEmpty(); err != nil {
		return err
	}
	kill := func(active *qmgrdPeer) error { return active.Stop(true) }
	switchOver := func(active *qmgrdPeer) error {
		return runIn(active.data, "", *qmgrdBin, "stop", qmgrdName, "--switchover", "--immediate", "--wait")
	}
	for _, depth := range []int{0, b.big} {
		_, err := b.fill("", "deep", depth)
		for i := 0; i < failoverSamples && err == nil; i++ {
			if err = b.takeover(p, fmt.Sprintf("kill -9 to the next commit, %d queued", depth), kill); err == nil {
				err = b.takeover(p, fmt.Sprintf("switchover to the next commit, %d queued", depth), switchOver)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// takeover ends the active instance of a complete group, and times the next commit.
func (b *bench) takeover(p *qmgrdHA, metric string, end func(active *qmgrdPeer) error) error {
	if err := p.complete(); err != nil {
		return err
	}
	old, ended, start := p.active, make(chan error, 1), time.Now()
	go func() { ended <- end(old) }()
	err := p.awaitCommit()
	took := time.Since(start)
	if err = errors.Join(err, <-ended, old.Stop(true)); err == nil {
		b.put(metric, "s", took.Seconds())
	}
	return err
}
