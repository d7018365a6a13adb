package monitor

import (
	"context"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

const publishInterval = 10 * time.Second

// usage holds the values of one interval for one queue, or for the queue manager if queue is nil.
type usage struct {
	interval   time.Duration
	puts, gets int64
	queue      *queue

	userCPU, systemCPU int64 // hundredths of a percent of all CPUs
	memory, written    int64
	totals             qmgr.Totals // the increase
	disk               fileSystem
	store              store.Stats
}

type queueCounts struct{ puts, gets uint64 }

// Publisher is the component that publishes resource usage. It takes no samples while nothing subscribes.
type Publisher struct {
	manager *qmgr.Manager
	cancel  context.CancelFunc
	running sync.WaitGroup

	// The previous sample.
	sampled time.Time
	cpu     unix.Rusage
	written uint64
	totals  qmgr.Totals
	counts  map[string]queueCounts
}

// Start implements qmgr.Component.
func (p *Publisher) Start(ctx context.Context, m *qmgr.Manager) error {
	p.manager, p.sampled = m, m.Clock().Now()
	if err := unix.Getrusage(unix.RUSAGE_SELF, &p.cpu); err != nil {
		return err
	}
	ctx, p.cancel = context.WithCancel(context.WithoutCancel(ctx))
	p.running.Go(func() { p.run(ctx) })
	return nil
}

// Stop implements qmgr.Component.
func (p *Publisher) Stop(context.Context, store.StopMode) {
	if p.cancel != nil {
		p.cancel()
	}
	p.running.Wait()
}

func (p *Publisher) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.manager.Clock().After(publishInterval):
		}
		if !p.manager.HasTopic(infoTopic) && !p.manager.Subscribed(infoTopic) {
			continue
		}
		if err := p.publishAll(); err != nil {
			p.manager.Log().Warn().Err(err).Msg("cannot publish resource usage")
		}
	}
}

func (p *Publisher) publishAll() error {
	total, err := p.sampleProcess()
	if err != nil {
		return err
	}
	queues, previous := p.manager.QueueMetrics(nil), p.counts
	p.counts = make(map[string]queueCounts, len(queues))
	for _, q := range queues {
		p.counts[q.Name] = queueCounts{q.Puts, q.Gets}
	}
	for i, q := range queues {
		before := previous[q.Name]
		if q.Puts < before.puts || q.Gets < before.gets {
			before = queueCounts{} // the queue was re-created
		}
		u := usage{interval: total.interval, queue: &queues[i], puts: int64(q.Puts - before.puts), gets: int64(q.Gets - before.gets)}
		if err := p.publish(q.Name, &u); err != nil {
			return err
		}
	}
	return p.publish("", total)
}

func (p *Publisher) sampleProcess() (*usage, error) {
	var cpu unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &cpu); err != nil {
		return nil, err
	}
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	now, status := p.manager.Clock().Now(), p.manager.Status()
	u := &usage{interval: now.Sub(p.sampled), memory: int64(memory.Sys - memory.HeapReleased), disk: diskUsage(status.Dir),
		store: status.Store, written: int64(status.Store.BytesWritten - p.written)}
	totals := p.manager.Totals()
	u.totals, p.totals = increase(p.totals, totals), totals
	hundredth := max(1, u.interval.Nanoseconds()/10_000*int64(runtime.NumCPU()))
	u.userCPU, u.systemCPU = (cpu.Utime.Nano()-p.cpu.Utime.Nano())/hundredth, (cpu.Stime.Nano()-p.cpu.Stime.Nano())/hundredth
	p.sampled, p.cpu, p.written = now, cpu, status.Store.BytesWritten
	return u, nil
}

func increase(before, after qmgr.Totals) qmgr.Totals {
	return qmgr.Totals{Delivered: after.Delivered - before.Delivered, Traffic: qmgr.Traffic{Puts: after.Puts - before.Puts,
		Gets: after.Gets - before.Gets, PersistentBytes: after.PersistentBytes - before.PersistentBytes,
		NonpersistentBytes: after.NonpersistentBytes - before.NonpersistentBytes}}
}

// publish sends the subscribed publications of one queue, or of the queue manager.
func (p *Publisher) publish(queueName string, u *usage) error {
	for c, class := range resourceClasses {
		if class.perQueue != (u.queue != nil) {
			continue
		}
		for t, typ := range class.types {
			topic := class.dataTopic(p.manager.Name(), queueName, typ.name)
			if !p.manager.Subscribed(topic) {
				continue
			}
			message, err := publication(p.manager.Name(), topic, u.parameters(c, t))
			if err == nil {
				err = p.manager.PublishSystem(message)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (u *usage) parameters(class, typ int) []mqi.CFParam {
	params := []mqi.CFParam{mqi.CFInt(mqi.MQIAMO_MONITOR_CLASS, int32(class)), mqi.CFInt(mqi.MQIAMO_MONITOR_TYPE, int32(typ)),
		mqi.CFInt64(mqi.MQIAMO64_MONITOR_INTERVAL, u.interval.Microseconds())}
	if u.queue != nil {
		params = append(params, mqi.CFString(mqi.MQCA_Q_NAME, u.queue.Name), mqi.CFInt(mqi.MQIACF_OBJECT_TYPE, mqi.MQOT_Q))
	}
	for i, e := range resourceClasses[class].types[typ].elements {
		params = append(params, mqi.CFInt64(int32(i), e.value(u)))
	}
	return params
}
