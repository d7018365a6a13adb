package main

import "time"

const (
	largeBacklogSize = 700_000
	// backlogsInARow share a server, because one backlog can delay the next while its files are deleted.
	backlogsInARow = 4
)

// largeBacklogs repeats the workload backlog with the trial's number of messages, and records the median of its p99 while it builds.
func (t *trial) largeBacklogs() error {
	var p Peer
	if t.peer == "nats" {
		nats := &natsPeer{sync: "always"}
		t.own(&nats.proc)
		p = nats
	} else {
		ours := t.newQmgrd("")
		t.own(&ours.proc)
		p = ours
	}
	if err := p.Start(t.dir); err != nil {
		return err
	}
	building := time.Duration(float64(t.items) * largeBacklogSize / backlogRate * float64(time.Second))
	b := &bench{p: p, d: building / 2, body: make([]byte, largeBacklogSize), now: workBacklog, out: &results{at: map[string]int{}}}
	for range backlogsInARow {
		if err := b.backlog(); err != nil {
			return err
		}
	}
	p99 := b.out.order[b.out.at[resultKey(p.Name(), b.now, metricBuildP99)]]
	t.record("p99 beside a backlog of large messages", metricP50, "ms", p99.Value)
	return nil
}
