// Package putbatch puts many messages in order over a client connection, for put, publish and dmpmqmsg.
// The caller owns the unit of work.
package putbatch

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/mq"
)

// MaxBytes ends a unit of work early, because both the caller and the queue manager hold it in memory.
const MaxBytes = 16 << 20

// Without a round trip for each message, puts can overtake a consumer that keeps up with single ones. So each message adds
// graceEach to the time for which a put may wait for a full queue.
const (
	graceEach    = time.Millisecond
	maxGrace     = time.Second
	pollInterval = 10 * time.Millisecond
)

// Send is mq.Queue.PutBatch or mq.Topic.PublishBatch, with its options.
type Send func(context.Context, []mq.Message) []error

// Gap is the failure of a message after which later ones were accepted. The caller must back out.
// It may then put the messages of the unit of work again, because a Putter returns at most one Gap.
type Gap struct{ error }

func (g Gap) Unwrap() error { return g.error }

// Putter puts the messages for one destination.
type Putter struct {
	Send Send

	singly bool // each put waits for its reply
	grace  time.Duration
}

// Put returns the number of leading messages that have joined the unit of work, and the error of the next. A warning is no error.
func (p *Putter) Put(ctx context.Context, messages []mq.Message) (n int, err error) {
	for n < len(messages) {
		part := messages[n:]
		if p.singly {
			part = part[:1]
		}
		results := p.Send(ctx, part)
		accepted := slices.IndexFunc(results, failed)
		if accepted < 0 {
			accepted = len(results)
		}
		n, p.grace = n+accepted, min(p.grace+time.Duration(accepted)*graceEach, maxGrace)
		if accepted == len(results) {
			continue
		}
		err := results[accepted]
		if slices.ContainsFunc(results[accepted:], func(err error) bool { return !failed(err) }) {
			p.singly = true
			return n, Gap{err}
		}
		if !Full(err) || p.grace < pollInterval {
			return n, err
		}
		p.singly, p.grace = true, p.grace-pollInterval
		select {
		case <-time.After(pollInterval):
		case <-ctx.Done():
			return n, err
		}
	}
	return n, nil
}

func failed(err error) bool {
	call, ok := errors.AsType[*mq.Error](err)
	return err != nil && (!ok || call.Code != mq.Warning)
}

// Full reports whether a put may have failed for lack of room that a consumer can make. A publication does not tell its cause.
func Full(err error) bool {
	call, ok := errors.AsType[*mq.Error](err)
	return ok && (mover.Full(mqi.RC(call.Reason)) || call.Reason == mqi.MQRC_PUBLICATION_FAILURE)
}
