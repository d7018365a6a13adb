package channel

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// SetCluster connects the cluster repository. It must be called before Start.
func (e *Engine) SetCluster(c Cluster) { e.cluster = c }

// AddSender makes a cluster sender run whenever it has messages or an in-doubt batch. It does not block.
func (e *Engine) AddSender(name string) {
	ch := e.channel(name)
	e.locked(func() { ch.onDemand = true })
	e.launchOnDemand(ch)
}

// StartSender is AddSender, and calls the partner now unless an operator has stopped the channel.
func (e *Engine) StartSender(name string) {
	e.AddSender(name)
	if e.automatic.Load() {
		e.launchNow(e.channel(name), typeClusterSender)
	}
}

// RemoveSender ends a cluster sender after its current batch. An in-doubt batch stays for RESOLVE CHANNEL.
func (e *Engine) RemoveSender(name string) {
	ch := e.channel(name)
	e.locked(func() { ch.onDemand = false })
	for _, a := range e.agentsOf(ch) {
		if a.typ == typeClusterSender {
			a.stop("QUIESCE")
		}
	}
}

// SenderState returns the state of a cluster sender.
func (e *Engine) SenderState(name string) Change {
	ch := e.channel(name)
	st := status{state: Inactive}
	e.locked(func() {
		if a := ch.agents[""]; a != nil {
			st = a.snapshot()
		} else if ch.control.Stopped {
			st.state = Stopped
		}
	})
	return e.changeOf(ch, st)
}

// Probe asks who answers a cluster sender. The partner replaces +QMNAME+ in the name with its own.
func (e *Engine) Probe(ctx context.Context, name string, attrs Attributes) (Partner, error) {
	select {
	case <-e.ready:
	case <-ctx.Done():
		return Partner{}, ctx.Err()
	}
	return e.ping(ctx, &definition{name: name, typ: typeClusterSender, attrs: attrs}, defaultPingSize)
}

func (e *Engine) changeOf(ch *channel, st status) Change {
	_, inDoubt := e.inDoubt(ch)
	return Change{Channel: ch.name, State: st.state, Partner: st.partner, InDoubt: inDoubt, Attempt: st.failures, Err: st.lastErr,
		Refused: st.refused, Ignored: st.ignored}
}

func (e *Engine) launchOnDemand(ch *channel) {
	var wanted bool
	if e.locked(func() { wanted = ch.onDemand }); wanted && e.automatic.Load() {
		_, inDoubt := e.inDoubt(ch)
		e.launch(ch, typeClusterSender, !inDoubt)
	}
}

// awaitMessage waits until a cluster sender has a message with that MsgId (zero for any), is woken or is due, and reports
// whether to call. An error also ends the wait: the attempt that follows reports it.
func (a *agent) awaitMessage(msgID mqi.ID, due <-chan time.Time) bool {
	ctx, cancel := context.WithCancel(a.stopping)
	var browser sync.WaitGroup
	browser.Go(func() {
		defer cancel()
		d := a.e.definition(a.ch.name)
		if d == nil {
			return
		}
		c, h, err := a.e.openQueue("qmgrd channel", d.xmitQ, mqi.MQOO_BROWSE)
		if err != nil {
			return
		}
		defer c.Break()
		md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
		md.MsgID, md.CorrelID, gmo.Options = msgID, CorrelID(d.name), mqi.MQGMO_BROWSE_FIRST|mqi.MQGMO_WAIT
		_, _, _ = c.Get(ctx, h, &md, &gmo, 0)
	})
	select {
	case <-ctx.Done():
	case <-a.wake:
	case <-due:
	}
	cancel()
	browser.Wait()
	return a.stopping.Err() == nil
}

// callPartner calls a channel's partner. A cluster sender that fails with what the partner advertised tries its manual
// definition, which then replaces the attributes in d.
func (a *agent) callPartner(d *definition) (*session, error) {
	s, err := a.e.call(a.stopping, d, false)
	if err == nil || d.partner == "" {
		return s, err
	}
	f := *classify(err)
	f.cause = fmt.Sprintf("with CONNAME(%s) from the cluster-receiver of %s, %s", d.text("CONNAME"), d.partner, f.cause)
	if d.fallback != nil && a.stopping.Err() == nil {
		d.attrs = d.fallback
		if s, err = a.e.call(a.stopping, d, false); err == nil {
			a.e.logf(s.endpoint, "AMQ9202W", "uses its manual definition, because %s", f.cause)
			return s, nil
		}
		f.cause += fmt.Sprintf("; with CONNAME(%s) from the local cluster-sender, %v", d.text("CONNAME"), err)
	}
	return nil, &f
}

// switchQueue lets the cluster move a sender that is not in doubt to another transmission queue, and updates d.
func (a *agent) switchQueue(d *definition) error {
	if _, inDoubt := a.e.inDoubt(a.ch); inDoubt || a.typ != typeClusterSender {
		return nil
	}
	a.enter(Switching)
	if err := a.e.cluster.Switch(a.stopping, d.name); err != nil {
		return openFailed.because("cannot switch its transmission queue: %v", err)
	}
	if s, ok := a.e.cluster.Sender(d.name); ok {
		d.xmitQ = s.XmitQ
		a.update(func(st *status) { st.xmitQ = s.XmitQ })
	}
	return nil
}
