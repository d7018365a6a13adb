package bench

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/qmgrd/qmgrd/cmd/internal/contexts"
	"github.com/qmgrd/qmgrd/cmd/internal/interrupt"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/messaging"
	"github.com/qmgrd/qmgrd/internal/client/load"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

const (
	dynamicName = "QMGRD.BENCH.*"
	// A publication is discarded until the subscription is known along its route, so its probe is repeated.
	topicProbeInterval = 250 * time.Millisecond
	cleanupTime        = 30 * time.Second
	// answerTime is how long a run that has ended waits for a queue manager that may be down.
	answerTime = 3 * time.Second
)

var errInterrupted = errors.New("interrupted")

// session is one run of the command.
type session struct {
	*options
	e        *cli.Env
	data     string
	from, to *manager
	ownQueue bool  // the run has created its queue
	correlID mq.ID // of every message
	run      *load.Run

	conns         []*connection // of the producers and consumers
	controls      []*connection
	remove        func(context.Context) error // deletes the run's queue, subscription or remaining messages; nil if it has none
	reconnections atomic.Int64
}

// measure runs the command. The first signal ends the sending, the second the wait, and the third the process.
func measure(e *cli.Env, data string, o *options) error {
	s := &session{options: o, e: e, data: data}
	rand.Read(s.correlID[:])
	err := s.reachBoth(e.Ctx) // before signals are caught, because it may ask for a password

	ctx, abandon := context.WithCancelCause(e.Ctx)
	defer abandon(nil)
	sending, stopSending := context.WithCancelCause(ctx)
	defer stopSending(nil)
	signals, done := make(chan os.Signal, 1), make(chan struct{})
	interrupt.Notify(signals, os.Interrupt, syscall.SIGTERM)
	if !signal.Ignored(syscall.SIGHUP) { // as under nohup
		interrupt.Notify(signals, syscall.SIGHUP)
	}
	defer close(done)
	go func() {
		defer interrupt.Stop(signals)
		for _, cancel := range []context.CancelCauseFunc{stopSending, abandon} {
			select {
			case <-signals:
				cancel(errInterrupted)
			case <-done:
				return
			}
		}
	}()

	var r *report
	if err == nil {
		r, err = s.execute(ctx, sending, abandon)
	}
	if err != nil && s.from != nil && s.from.socket == "" {
		err = messaging.ClientError(err)
	} else if cli.ReasonOf(err) != 0 {
		err = cli.WithCode(cli.ExitRefused, err)
	}
	err = errors.Join(err, s.cleanUp()) // before the output, whose reader may have gone
	if r == nil {
		return err
	}
	err = errors.Join(err, r.print(e, s.json))
	if err == nil && r.Faulty() {
		return cli.Exit(cli.ExitRefused)
	}
	return err
}

func (s *session) reachBoth(ctx context.Context) error {
	client, err := s.client.Options(s.e, s.qm)
	if err != nil {
		return err
	}
	if contexts.Selects(s.qm) {
		return fmt.Errorf("bench sends as an MQ application, which cannot use the context %s; use --connect and --channel", s.qm)
	}
	if s.from, err = s.reach(ctx, s.qm, client); err != nil {
		if client.Addr != "" {
			return messaging.ClientError(err)
		}
		return err
	}
	messaging.WarnOfPlaintext(s.e, client)
	s.to = s.from
	if s.receiveQM != "" && s.receiveQM != s.from.name {
		s.to, err = s.reach(ctx, s.receiveQM, mq.Options{})
	}
	return err
}

// execute returns a report once it has begun to count, even with an error. A consumer that fails calls abandon.
func (s *session) execute(ctx, sending context.Context, abandon context.CancelCauseFunc) (*report, error) {
	senders, receivers, err := s.prepare(sending)
	if err != nil {
		return nil, cmp.Or(context.Cause(sending), err)
	}
	receiving, stopReceiving := context.WithCancel(ctx)
	var background sync.WaitGroup
	defer background.Wait()
	defer stopReceiving()
	for _, receive := range receivers {
		background.Go(func() {
			if err := receive(receiving); receiving.Err() == nil {
				abandon(s.to.named(err))
			}
		})
	}
	for _, conn := range s.controls {
		background.Go(func() { leaveOnQuiesce(receiving, conn) })
	}
	interval := maxDuration
	if s.topic != "" {
		interval = topicProbeInterval
	}
	if err := s.run.Probe(sending, senders[0], interval); err != nil {
		if sending.Err() != nil || cli.ReasonOf(err) != 0 {
			return nil, err
		}
		for _, clue := range s.search(sending).clues {
			err = fmt.Errorf("%w\n%s: %s", err, clue.Stage, clue.Text)
		}
		return nil, cli.WithCode(cli.ExitRefused, err)
	}
	if s.topic != "" { // the probe has shown that the subscription is known, so a publication's route is known too
		if err := s.fitTransmissionQueues(ctx); err != nil {
			return nil, err
		}
		s.run.SetWindow(s.plan.Window)
	}
	before := s.from.sample(ctx)
	background.Go(func() { s.showProgress(receiving) })
	err = cli.WithCode(cli.ExitRefused, s.run.Send(ctx, sending, senders))
	after := s.from.sample(ctx)
	stopReceiving()
	background.Wait()
	if ctx.Err() != nil {
		err = cli.WithCode(cli.ExitRefused, fmt.Errorf("the run ended early: %w", context.Cause(ctx)))
	}
	r := s.newReport(before, after)
	if r.Lost+r.Outstanding > 0 {
		found := s.search(ctx)
		r.Locate(found.waiting, !found.hasGap)
		r.Clues = found.clues
	}
	return r, err
}

// leaveOnQuiesce keeps an idle connection from holding up the stop of its queue manager.
func leaveOnQuiesce(ctx context.Context, conn *connection) {
	for load.Sleep(ctx, retryPause) {
		conn.leaveIfQuiescing(ctx)
	}
}

// prepare checks the destination, and connects the producers and consumers.
func (s *session) prepare(ctx context.Context) (senders []load.Sender, receivers []receiver, err error) {
	if s.topic == "" {
		if err := s.openQueue(ctx); err != nil {
			return nil, nil, s.from.named(err)
		}
	}
	if err := s.inspect(ctx); err != nil {
		return nil, nil, err
	}
	s.run = load.New(s.plan)
	receivers, senders = make([]receiver, s.consumers), make([]load.Sender, s.plan.Producers)
	for i := 0; i < len(receivers) && err == nil; i++ {
		receivers[i], err = s.newReceiver(ctx)
		err = s.to.named(err)
	}
	for i := 0; i < len(senders) && err == nil; i++ {
		senders[i], err = s.newSender(ctx)
		err = s.from.named(err)
	}
	if err == nil && s.topic == "" && !s.ownQueue {
		s.remove = s.sweep
		fmt.Fprintf(s.e.Stderr, "note: an application that starts to read %s on %s during the run can get its messages\n",
			s.receiveQueue, s.to.name)
	}
	return senders, receivers, err
}

// openQueue opens the queue for the puts. If that is a model, the run gets a queue of its own.
func (s *session) openQueue(ctx context.Context) error {
	name := cmp.Or(s.queue, defaultModel)
	q, err := s.from.control.OpenWith(context.WithoutCancel(ctx), name, mq.Output, mq.OpenOptions{DynamicName: dynamicName})
	if err != nil && s.queue == "" {
		return fmt.Errorf("cannot create a queue for the run; name a QUEUE that you may use: %w", err)
	} else if err != nil {
		return err
	}
	s.queue, s.ownQueue = q.Name(), q.Name() != name
	if s.receiveQueue == "" {
		s.receiveQueue = s.nameAtReceiver(ctx)
	}
	if !s.ownQueue {
		return q.Close(ctx)
	}
	s.remove = func(ctx context.Context) error {
		err := q.Delete(ctx, true)
		if errors.Is(err, mq.CallInterrupted) {
			err = q.Delete(ctx, true)
		}
		if err != nil {
			return fmt.Errorf("the run's queue may be left on %s; run DELETE QLOCAL(%s) PURGE: %w", s.from.name, s.queue, err)
		}
		return nil
	}
	if s.receiveQM != "" {
		return fmt.Errorf("--receive cannot be combined with the model queue %s", name)
	}
	q = s.from.reopenIfPermanent(context.WithoutCancel(ctx), q)
	return nil
}

// reopenIfPermanent exchanges the handle that has created a permanent dynamic queue for an ordinary one, if it can. After a
// reconnection, the first would try to create the queue again, and qmgrd top would report that refusal.
func (m *manager) reopenIfPermanent(ctx context.Context, created *mq.Queue) *mq.Queue {
	q, err := m.control.Open(ctx, created.Name(), mq.InquireMode)
	if err != nil {
		return created
	}
	a, err := q.Inquire(ctx, mqi.MQIA_DEFINITION_TYPE)
	if err != nil || a.Int(mqi.MQIA_DEFINITION_TYPE) != mqi.MQQDT_PERMANENT_DYNAMIC {
		_ = q.Close(ctx) // if it fails, the connection has ended, and the next call says so
		return created
	}
	_ = created.Close(ctx) // likewise
	return q
}

// nameAtReceiver returns the RNAME if the run's queue is a remote queue of the receiver, and otherwise the queue's own name.
func (s *session) nameAtReceiver(ctx context.Context) string {
	if s.to != s.from && !s.ownQueue {
		if q, err := s.from.describe(ctx, s.queue); err == nil && q.RName != "" && q.RQMName == s.to.name {
			return q.RName
		}
	}
	return s.queue
}

// cleanUp removes the run's objects and messages, and disconnects.
func (s *session) cleanUp() (err error) {
	ctx, stop := context.WithCancelCause(context.WithoutCancel(s.e.Ctx))
	defer stop(nil)
	ctx, cancel := context.WithTimeout(ctx, cleanupTime)
	defer cancel()
	if s.remove != nil {
		if !s.to.answers(ctx) {
			stop(fmt.Errorf("%s does not answer", s.to.name))
		}
		if s.topic == "" { // their handles and units of work would keep the queue in use
			disconnect(ctx, s.conns)
			s.conns = nil
		}
		err = s.remove(ctx)
	}
	disconnect(ctx, slices.Concat(s.conns, s.controls))
	return err
}

// disconnect ends connections in order if it can. Nothing is lost otherwise, because no unit of work is to be committed.
func disconnect(ctx context.Context, conns []*connection) {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	var all sync.WaitGroup
	for _, conn := range conns {
		all.Go(func() {
			if conn.Backout(ctx) == nil {
				_ = conn.Disconnect(ctx)
			}
			conn.Close()
		})
	}
	all.Wait()
}
