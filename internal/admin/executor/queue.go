package executor

import (
	"cmp"
	"context"
	"errors"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/store"
)

// clearQueue runs CLEAR QLOCAL.
func (x *Request) clearQueue() *attr.Reply {
	if r := x.refuseDisposition(); r != nil {
		return r
	}
	o, r := x.Find(objdef.ClassQueue, x.c.Name)
	switch {
	case r != nil:
		return r
	case o.Queue == nil:
		return command.Failed(mqi.MQRCCF_Q_WRONG_TYPE, command.MsgWrongType, x.c.Name, string(o.Def().Kind), "QLOCAL")
	case x.Scratch() != nil:
		return x.Scratch().clear(x, o)
	}
	limit := cmp.Or(qmgr.DiscardLimitOf(x.ctx), &qmgr.DiscardLimit{Max: math.MaxInt}) // it also counts
	err := o.Queue.Clear(qmgr.WithDiscardLimit(changelog.WithActor(x.ctx, x.Actor()), limit))
	x.CountRemoved(limit.Used)
	switch _, rc := mqi.Reason(err); {
	case err == nil:
		return x.Success(o.Name)
	case errors.Is(err, store.ErrFull), errors.Is(err, store.ErrFailed), errors.As(err, new(qmgr.DiscardLimitError)):
		return x.changeFailed(err)
	case rc == mqi.MQRC_OBJECT_IN_USE, rc == mqi.MQRC_Q_NOT_EMPTY:
		return queueInUse(rc, o.Name, true)
	}
	return command.Refused(err, command.MsgUnexpected, err.Error())
}

// The parameters of a Reset Queue Statistics response, for which MQSC has no keywords.
var (
	rowStatQueue = attr.Attr{Name: "QUEUE", Type: attr.TName, MaxLen: mqi.MQ_Q_NAME_LENGTH, ID: mqi.MQCA_Q_NAME, Positional: true}
	rowStatHigh  = attr.Attr{Name: "HIGHDEPTH", Type: attr.TInt, ID: mqi.MQIA_HIGH_Q_DEPTH}
	rowStatDeq   = attr.Attr{Name: "MSGSOUT", Type: attr.TInt, ID: mqi.MQIA_MSG_DEQ_COUNT}
	rowStatEnq   = attr.Attr{Name: "MSGSIN", Type: attr.TInt, ID: mqi.MQIA_MSG_ENQ_COUNT}
	rowStatSince = attr.Attr{Name: "RESETINT", Type: attr.TInt, ID: mqi.MQIA_TIME_SINCE_RESET}
)

// ResetQStats runs the PCF command Reset Queue Statistics, which returns the counters of performance events and resets them.
// It needs +dsp and +chg. A generic name leaves out the queues for which the user lacks those.
func (e Executor) ResetQStats(ctx context.Context, c *attr.Command, id auth.Identity) *attr.Reply {
	return e.newRequest(ctx, c, id).start((*Request).resetQStats).Wait(ctx)
}

func (x *Request) resetQStats() *attr.Reply {
	if !x.m.Serving() {
		return command.Failed(mqi.MQRC_Q_MGR_QUIESCING, command.MsgQuiescing, x.m.Name())
	}
	one := !strings.HasSuffix(x.c.Name, "*")
	var rows []attr.Row
	for _, o := range x.m.List(x.c.Name, objdef.ClassQueue) {
		d := o.Def()
		if d == nil || o.Queue == nil {
			if one && d != nil {
				return command.Failed(mqi.MQRCCF_Q_WRONG_TYPE, command.MsgWrongType, o.Name, string(d.Kind), "QLOCAL")
			}
			continue
		}
		if !x.id.Admin {
			rule, _ := access.CommandRule("RESET", "QSTATS")
			n := access.Need{Type: "QUEUE", Name: o.Name, Auth: rule.Auth}
			if lacks, by := x.missing(&n); lacks != 0 {
				if one {
					return x.denied(&n, lacks, by)
				}
				continue
			}
		}
		rows = append(rows, countersRow(o.Name, o.Queue.ResetCounters()))
	}
	if len(rows) == 0 {
		return command.Failed(mqi.MQRC_UNKNOWN_OBJECT_NAME, command.MsgNotFound, x.c.Name)
	}
	return command.RowsReply(rows)
}

func countersRow(queue string, n qmgr.QueueCounters) attr.Row {
	number := func(a *attr.Attr, v int64) attr.Item {
		return attr.Item{Key: a.Name, Val: strconv.FormatInt(min(max(v, 0), math.MaxInt32), 10), Attr: a}
	}
	return attr.Row{Items: []attr.Item{{Key: rowStatQueue.Name, Val: queue, Attr: &rowStatQueue},
		number(&rowStatSince, int64(n.Interval/time.Second)), number(&rowStatHigh, n.HighDepth),
		number(&rowStatEnq, n.Enqueued), number(&rowStatDeq, n.Dequeued)}}
}
