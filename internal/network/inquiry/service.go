// Package inquiry asks other queue managers for their reports, and answers and relays such inquiries.
// docs/format/network-inquiry.md describes the messages.
//
// Every open, put and DISPLAY is done as the caller, on each queue manager, so an inquiry reaches nothing that runmqsc -w could not
// reach from there. A relay copies no message: it builds a new inquiry and a new answer from the fields that it has decoded.
package inquiry

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/netview"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel"
	"github.com/qmgrd/qmgrd/internal/network/channel/tracer"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

const (
	viewInterval = time.Second // between the starts of two views
	maxViewTime  = time.Minute // after which a view sends no more inquiries
	maxViewSize  = 32 << 20    // likewise, in bytes of answers
	maxServed    = 256         // inquiries that are answered or relayed at a time
	maxReports   = 2           // that are collected for them at a time
)

// Options connect a Service to its queue manager.
type Options struct {
	Manager  *qmgr.Manager
	Channels *channel.Engine
	Findings func(admin bool) []diagnosis.Finding // those of qmgrd top, unabridged
	// Go runs a task until its context ends with the queue manager.
	Go func(name string, task func(context.Context) error)
}

// Service handles the inquiries of one queue manager.
type Service struct {
	opt                  Options
	m                    *qmgr.Manager
	turn, slots, reports *semaphore.Weighted
}

// New returns a service. It has no goroutine while it is idle.
func New(o Options) *Service {
	return &Service{opt: o, m: o.Manager, turn: semaphore.NewWeighted(1), slots: semaphore.NewWeighted(maxServed),
		reports: semaphore.NewWeighted(maxReports)}
}

// View explores the network for a user. wait is the number of seconds that each queue manager has to answer.
func (s *Service) View(ctx context.Context, id auth.Identity, wait int) (*netview.View, error) {
	if err := s.admit(ctx, id); err != nil {
		return nil, err
	}
	if err := s.turn.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	clk := s.m.Clock()
	clk.AfterFunc(viewInterval, func() { s.turn.Release(1) })
	var size atomic.Int64
	deadline := clk.Now().Add(maxViewTime)
	view := netview.Explore(s.report(ctx, id), func(path []string) netview.Answer {
		if size.Load() > maxViewSize || clk.Now().After(deadline) {
			return failure("it was not asked, because the view has reached its limit of %v or %d MiB", maxViewTime, maxViewSize>>20)
		}
		answer := s.answer(ctx, id, netview.Request{Path: path, Wait: wait})
		size.Add(int64(len(encode(answer))))
		return answer
	})
	return view, ctx.Err()
}

// admit checks that a user has CONNECT and DSP authority over the queue manager. A refusal is logged like any other.
func (s *Service) admit(ctx context.Context, id auth.Identity) error {
	if reply := s.execute(ctx, id, "DISPLAY QMGR QMNAME"); reply.Failed() {
		return mqi.E(applName, s.m.Name(), mqi.RC(reply.RC))
	}
	c, err := s.connect(ctx, id)
	if err == nil {
		c.Break()
	}
	return err
}

const applName = "qmgrd network"

func (s *Service) connect(ctx context.Context, id auth.Identity) (*qmgr.Conn, error) {
	return s.m.Connect(ctx, id, qmgr.ConnectOptions{ApplName: applName, Caller: qmgr.CallerCommandSession})
}

// Serve is the pcf.Extension for Command. It replies later, so that the command server never waits for another queue manager.
func (s *Service) Serve(ctx context.Context, id auth.Identity, md mqi.MD, command *mqi.CFMsg) error {
	content := command.Find(contentParameter)
	if content == nil {
		return mqi.E(applName, s.m.Name(), mqi.MQRCCF_PARM_COUNT_TOO_SMALL)
	}
	request, err := netview.DecodeRequest(content.Bytes, s.m.Name())
	if err != nil {
		return mqi.Wrap(applName, s.m.Name(), mqi.MQRCCF_PARM_VALUE_ERROR, err)
	}
	if err := s.admit(ctx, id); err != nil {
		return err
	}
	admitted := s.slots.TryAcquire(1)
	if !admitted {
		return mqi.Wrap(applName, s.m.Name(), mqi.MQRC_RESOURCE_PROBLEM, errors.New("too many inquiries"))
	}
	s.opt.Go("network inquiry", func(ctx context.Context) error {
		defer s.slots.Release(1)
		s.reply(ctx, id, &md, lifetime(request), s.answer(ctx, id, request))
		return nil
	})
	return nil
}

// answer survives a panic, as the command server does for other commands.
func (s *Service) answer(ctx context.Context, id auth.Identity, request netview.Request) (answer netview.Answer) {
	defer func() {
		if p := recover(); p != nil {
			s.m.Log().Error().Str(obs.FieldAMQ, "AMQ6125E").Str("stack", string(debug.Stack())).Msgf("internal error in a network inquiry: %v", p)
			answer = failure("%s had an internal error; see its error log", s.m.Name())
		}
	}()
	if len(request.Path) > 0 {
		return s.ask(ctx, id, request)
	}
	if err := s.reports.Acquire(ctx, 1); err != nil {
		return failure("%s is ending", s.m.Name())
	}
	defer s.reports.Release(1)
	return netview.Answer{Report: s.report(ctx, id)}
}

// reply sends an answer if the way back has room. Otherwise the caller reports the silence.
func (s *Service) reply(ctx context.Context, id auth.Identity, request *mqi.MD, life time.Duration, answer netview.Answer) {
	to := mover.Destination{Queue: request.ReplyToQ, QMgr: request.ReplyToQMgr}
	if path, _ := tracer.PathTo(ctx, s.m, id, to); path.Congested(s.m) {
		return
	}
	c, err := s.connect(ctx, id)
	if err != nil {
		return
	}
	defer c.Break()
	data := encode(answer)
	if len(data) > netview.MaxAnswerSize {
		data = encode(failure("its report is longer than %d bytes; run qmgrd network there", netview.MaxAnswerSize))
	}
	md := descriptor(mqi.MQMT_REPLY, mqi.MQFMT_ADMIN, life)
	md.CorrelID = request.MsgID
	_ = put(ctx, c, to, &md, pcfMessage(mqi.MQCFT_RESPONSE, data)) // the put logs a refusal
}

func failure(format string, args ...any) netview.Answer {
	return netview.Answer{Reason: fmt.Sprintf(format, args...)}
}
