package inquiry

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/netview"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel/lookonly"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/network/channel/tracer"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

const replyModel = "SYSTEM.DEFAULT.MODEL.QUEUE"

var errSilent = errors.New("no answer")

// exchange is one inquiry to the next queue manager.
type exchange struct {
	m        *qmgr.Manager
	c        *qmgr.Conn
	to       mover.Destination
	replies  qmgr.Handle
	replyTo  string
	id       mqi.ID // random, so that only a reader of the inquiry can answer it
	life     time.Duration
	deadline time.Time
}

// ask passes a request to the first queue manager of its path, and waits for the answer.
func (s *Service) ask(ctx context.Context, id auth.Identity, request netview.Request) netview.Answer {
	answer, err := s.tryAsk(ctx, id, request)
	if err != nil {
		return netview.Answer{Reason: fmt.Sprintf("from %s: %v", s.m.Name(), err), Silent: errors.Is(err, errSilent)}
	}
	return answer
}

func (s *Service) tryAsk(ctx context.Context, id auth.Identity, request netview.Request) (answer netview.Answer, err error) {
	if err := request.Check(s.m.Name()); err != nil {
		return answer, err
	}
	x := &exchange{m: s.m, to: mover.Destination{Queue: lookonly.CommandQueue, QMgr: request.Path[0]}, life: lifetime(request)}
	if err := s.checkRoute(ctx, id, x.to); err != nil {
		return answer, err
	}
	x.c, err = s.connect(ctx, id)
	if err != nil {
		return answer, err
	}
	defer x.c.Break()
	model := mover.Destination{Queue: replyModel}.Descriptor()
	model.DynamicQName = lookonly.InquiryReplies + "*"
	x.replies, err = x.c.Open(ctx, model, mqi.MQOO_INPUT_EXCLUSIVE)
	if err != nil {
		return answer, err
	}
	defer x.c.Close(context.WithoutCancel(ctx), x.replies, mqi.MQCO_DELETE_PURGE)
	x.replyTo, x.deadline = model.ObjectName, s.m.Clock().Now().Add(x.life)
	rand.Read(x.id[:])
	if len(request.Path) == 1 { // a relay has just answered for itself
		if err := x.probe(ctx); err != nil {
			return answer, err
		}
	}
	return x.inquire(ctx, netview.Request{Path: request.Path[1:], Wait: request.Wait})
}

// checkRoute returns why nothing is to be sent. Unlike a failing put, it raises no event and leaves no finding.
func (s *Service) checkRoute(ctx context.Context, id auth.Identity, to mover.Destination) error {
	switch path, rc := tracer.PathTo(ctx, s.m, id, to); {
	case rc == mqi.MQRC_NOT_AUTHORIZED:
		return fmt.Errorf("user %s may not put messages for %s", id.User, to.QMgr)
	case rc == mqi.MQRC_UNKNOWN_REMOTE_Q_MGR, rc == 0 && path.Queue == "":
		return fmt.Errorf("no transmission queue or queue manager alias leads to %s", to.QMgr)
	case rc != 0:
		return fmt.Errorf("a put for %s fails with reason %s", to.QMgr, trace.ReasonText(rc))
	case path.Congested(s.m):
		return fmt.Errorf("the transmission queue for %s has gets disabled, or is at least half full", to.QMgr)
	default:
		return s.checkSenders(path.Queue, to.QMgr)
	}
}

// checkSenders looks at the channels of the queue that a name resolves to, which need not be those of a link to that name. The errors
// name no channel, because the caller may lack the authority to display it.
func (s *Service) checkSenders(queue, manager string) error {
	senders := s.opt.Channels.SendersTo(queue, manager)
	canSend := func(name string) bool {
		status, _ := s.opt.Channels.ChannelStatus(name)
		return !isDown(status) && (status != "INACTIVE" || s.startsOnDemand(name, queue))
	}
	switch {
	case slices.ContainsFunc(senders, s.opt.Channels.MayBeForeign):
		return fmt.Errorf("the channel for %s may lead to another product, which is not asked", manager)
	case len(senders) > 0 && !slices.ContainsFunc(senders, canSend):
		return fmt.Errorf("the channel for %s is stopped, retrying or not triggered", manager)
	}
	return nil
}

func isDown(status string) bool {
	return status == "STOPPING" || status == "STOPPED" || status == "RETRYING"
}

func (s *Service) startsOnDemand(channel, queue string) bool {
	clustered := !slices.ContainsFunc(s.m.Definitions(channel, qmgr.ClassChannel), func(d *qmgr.Def) bool { return d.Get("XMITQ") == queue })
	return clustered || slices.ContainsFunc(s.m.Definitions(queue, qmgr.ClassQueue), func(d *qmgr.Def) bool { return d.Yes("TRIGGER") })
}

// probe traces the route to the command queue. A trace is never delivered, whereas a command for a full or disabled queue would
// pause the receiving channel for its retries. It also tells a fault of the channels from one of the command server.
func (x *exchange) probe(ctx context.Context) error {
	start := route.Trace{}.With(route.Hop{QMgr: x.m.Name(), Forwarded: true})
	if err := x.send(ctx, route.Format, start.Encode()); err != nil {
		return err
	}
	for {
		_, data, err := x.receive(ctx)
		if err != nil {
			return fmt.Errorf("%w; check the channels in both directions, that %s has a route back, "+
				"and that each receiver's MCAUSER has DSP on its queue manager", err, x.to.QMgr)
		}
		switch report, err := route.Decode(data); {
		case err != nil:
			return fmt.Errorf("%s does not answer as qmgrd does", x.to.QMgr)
		case strings.Contains(report.Last().Error, mqi.RC(mqi.MQRC_NOT_AUTHORIZED).Name()):
			return fmt.Errorf("the MCAUSER of channel %s on %s needs DSP on that queue manager", report.Last().Channel, report.Last().QMgr)
		case report.Last().Error != "":
			return fmt.Errorf("queue %s on %s cannot be reached: %s", report.Last().Queue, report.Last().QMgr, report.Last().Error)
		case report.Last().HasRoom:
			return nil
		case !report.Last().Forwarded:
			return fmt.Errorf("%s is too old to answer; run qmgrd top there", x.to.QMgr)
		}
	}
}

func (x *exchange) inquire(ctx context.Context, request netview.Request) (netview.Answer, error) {
	if err := x.send(ctx, mqi.MQFMT_ADMIN, pcfMessage(mqi.MQCFT_COMMAND, encode(request))); err != nil {
		return netview.Answer{}, err
	}
	for user := x.c.Identity().User; ; {
		md, data, err := x.receive(ctx)
		if err != nil {
			return netview.Answer{}, fmt.Errorf("%w; check that the command server of %s runs, that user %s may put the reply there, "+
				"and MAXMSGL on the way back", err, x.to.QMgr, user)
		}
		if md.Format == mqi.MQFMT_ADMIN { // otherwise it is a late report on the probe
			return decodeAnswer(x.to.QMgr, user, md, data), nil
		}
	}
}

func (x *exchange) send(ctx context.Context, format string, data []byte) error {
	md := descriptor(mqi.MQMT_REQUEST, format, x.life)
	md.ReplyToQ, md.MsgID, md.CorrelID = x.replyTo, x.id, x.id // the report on a trace keeps the CorrelId
	return put(ctx, x.c, x.to, &md, data)
}

func (x *exchange) receive(ctx context.Context) (*mqi.MD, []byte, error) {
	if left := min(x.deadline.Sub(x.m.Clock().Now()), x.life); left > 0 {
		md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
		md.CorrelID = x.id
		gmo.Options, gmo.WaitInterval = mqi.MQGMO_WAIT, int32(left.Milliseconds())
		data, _, err := x.c.Get(ctx, x.replies, &md, &gmo, maxReplySize)
		if !mover.IsEmpty(err) {
			return &md, data, err
		}
	}
	return nil, nil, fmt.Errorf("%w within %v", errSilent, x.life)
}
