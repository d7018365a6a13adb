package qload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/cmd/internal/putbatch"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

// The most messages that are removed at once, and the most that are browsed or put at once.
const (
	maxRemoved = 64
	maxFetched = 256
)

// Count is a number of messages and their size.
type Count struct{ Messages, Bytes int64 }

func (c *Count) add(m *mq.Message) {
	c.Messages++
	c.Bytes += int64(len(m.Body))
}

// Source is a Reader or a series of files.
type Source interface {
	Next() (*mq.Message, error)
}

// Sink is a Writer or a series of files.
type Sink interface {
	Write(*mq.Message) error
	Flush() error
}

// Transfer copies messages from FromFile or FromQueue to ToFile and ToQueues.
type Transfer struct {
	FromFile  Source
	FromQueue *mq.Queue // open for browsing, and for input if Remove is set
	Remove    bool
	Wait      time.Duration
	Filter    Filter

	ToFile       Sink
	ToQueues     []*mq.Queue
	PutFlags     int32 // MQPMO context option
	StripHeaders bool
	Summary      *Summary // of the selected messages, or nil

	// Commit makes the output durable and then commits the input. It is called at least every Batch messages, or only at the end
	// if Batch is negative.
	Commit func() error
	Batch  int
	// Backout backs out the connection of ToQueues. With OneConnection, that is also the one of FromQueue.
	Backout       func() error
	OneConnection bool

	// Read counts the messages examined and Written those committed.
	Read, Written Count

	pending   Count // selected since the last commit
	committed Count // Read at that commit

	putters   []putbatch.Putter // one for each of ToQueues
	held      []mq.Message      // selected, and not yet recorded
	readAt    []Count           // Read as it was at each of them
	heldBytes int
	put       int // how many of them have been put

	fetched  []mq.Message // got in this unit of work, and still to be transferred
	fetchErr error        // which follows them
}

// Run transfers until the input ends. After an error the caller backs out the open unit of work.
func (t *Transfer) Run(ctx context.Context) error {
	for _, queue := range t.ToQueues {
		t.putters = append(t.putters, putbatch.Putter{Send: func(ctx context.Context, messages []mq.Message) []error {
			return queue.PutBatch(ctx, slices.Clone(messages), mq.PutOptions{Flags: t.PutFlags}) // it changes the descriptors
		}})
	}
	for {
		if err := t.run(ctx); err != errRewound {
			return err
		}
	}
}

// errRewound says that the unit of work was backed out, and that its messages must be got again.
var errRewound = errors.New("the unit of work was backed out")

func (t *Transfer) run(ctx context.Context) error {
	for t.Filter.last == 0 || t.Read.Messages < int64(t.Filter.last) {
		m, err := t.next(ctx)
		if err == io.EOF {
			break
		}
		if err == nil {
			err = t.hold(ctx, m)
		}
		if err != nil {
			return cmp.Or(t.write(ctx), err) // an earlier message may fail first
		}
		if err := t.advance(ctx); err != nil {
			return err
		}
	}
	return t.commit(ctx)
}

// usesCursor reports whether each message is browsed, and then removed if the filter selects it.
func (t *Transfer) usesCursor() bool { return t.Remove && t.Filter.skipsAny() }

func (t *Transfer) next(ctx context.Context) (*mq.Message, error) {
	if t.FromFile != nil {
		return t.FromFile.Next()
	}
	options := mq.GetOptions{Flags: mqi.MQGMO_PROPERTIES_FORCE_MQRFH2, Syncpoint: t.Remove && !t.usesCursor()}
	if !options.Syncpoint {
		options.Flags |= mqi.MQGMO_BROWSE_NEXT
	}
	m, err := t.get(ctx, options)
	if errors.Is(err, mq.NoMsgAvailable) && t.Wait > 0 {
		if t.Batch >= 0 {
			if err := t.commit(ctx); err != nil {
				return nil, err
			}
		}
		options.Wait = t.Wait
		m, err = t.get(ctx, options)
	}
	if errors.Is(err, mq.NoMsgAvailable) && ctx.Err() == nil {
		return nil, io.EOF
	}
	return m, err
}

// get removes or browses messages in batches, which never reach beyond the next commit or the last wanted message.
func (t *Transfer) get(ctx context.Context, options mq.GetOptions) (*mq.Message, error) {
	if t.usesCursor() {
		return t.FromQueue.Get(ctx, options)
	}
	if len(t.fetched) == 0 && t.fetchErr == nil {
		wanted := int64(maxFetched)
		if t.Remove {
			wanted = maxRemoved
		}
		if t.Batch >= 0 {
			wanted = min(wanted, max(int64(t.Batch)-t.pending.Messages, 1))
		}
		if t.Filter.last != 0 {
			wanted = min(wanted, int64(t.Filter.last)-t.Read.Messages)
		}
		messages := make([]mq.Message, wanted)
		n, err := t.FromQueue.GetBatch(ctx, messages, options)
		t.fetched, t.fetchErr = messages[:n], err
	}
	if len(t.fetched) == 0 {
		err := t.fetchErr
		t.fetchErr = nil
		return nil, err
	}
	m := &t.fetched[0]
	t.fetched = t.fetched[1:]
	return m, nil
}

func atMessage(read Count, err error) error { return fmt.Errorf("message %d: %w", read.Messages, err) }

// hold counts a message, and keeps it for the output if the filter selects it.
func (t *Transfer) hold(ctx context.Context, m *mq.Message) error {
	t.Read.add(m)
	if !t.Filter.selects(int(t.Read.Messages), m) {
		return nil
	}
	if t.usesCursor() {
		_, err := t.FromQueue.Get(ctx, mq.GetOptions{Syncpoint: true, UnderCursor: true})
		if errors.Is(err, mq.Reason(mqi.MQRC_NO_MSG_UNDER_CURSOR)) {
			return nil // another application got it
		}
		if err != nil {
			return atMessage(t.Read, err)
		}
	}
	if t.StripHeaders {
		if err := stripHeaders(m); err != nil {
			return atMessage(t.Read, err)
		}
	}
	t.held, t.readAt, t.heldBytes = append(t.held, *m), append(t.readAt, t.Read), t.heldBytes+len(m.Body)
	t.pending.add(m)
	return nil
}

// advance puts, writes or commits the messages that are held, if it is time to.
func (t *Transfer) advance(ctx context.Context) error {
	unitIsFull := t.Batch >= 0 && (t.pending.Messages >= int64(max(t.Batch, 1)) || t.pending.Bytes >= putbatch.MaxBytes)
	switch {
	case t.Remove && len(t.fetched) > 0: // a commit would remove those too
		return nil
	case unitIsFull:
		err := t.commit(ctx)
		if errors.As(err, new(CommitError)) {
			return atMessage(t.Read, err)
		}
		return err
	case len(t.ToQueues) == 0, t.usesCursor():
		return t.write(ctx)
	case !t.Remove && len(t.held)-t.put < maxFetched && t.heldBytes < putbatch.MaxBytes:
		return nil
	case t.Batch < 0: // the unit of work has no bound, so it is not held
		return t.write(ctx)
	}
	return t.putHeld(ctx)
}

// write puts the messages that are held, and then passes them to the file and the summary.
func (t *Transfer) write(ctx context.Context) error {
	if err := t.putHeld(ctx); err != nil {
		return err
	}
	return t.record(len(t.held))
}

// putHeld puts the messages that have not been put. They stay held, so that their unit of work can be repeated.
func (t *Transfer) putHeld(ctx context.Context) error {
	for i := range t.putters {
		n, err := t.putters[i].Put(ctx, t.held[t.put:])
		if errors.As(err, new(putbatch.Gap)) && putbatch.Full(err) && t.Batch >= 0 { // a consumer is making room
			return t.repeat(ctx)
		}
		if err != nil {
			t.Read = t.readAt[t.put+n]
			return errors.Join(atMessage(t.Read, err), t.record(t.put+n))
		}
	}
	t.put = len(t.held)
	return nil
}

// repeat backs out the puts since the last commit, and starts them again.
func (t *Transfer) repeat(ctx context.Context) error {
	if err := t.Backout(); err != nil {
		t.release()
		return err
	}
	if t.Remove && t.OneConnection {
		t.release()
		t.Read, t.pending, t.fetched, t.fetchErr = t.committed, Count{}, nil, nil
		return errRewound
	}
	t.put = 0
	return t.putHeld(ctx)
}

// record passes the first n messages that are held to the file and the summary, and releases all.
func (t *Transfer) record(n int) error {
	defer t.release()
	for i := range n {
		if t.ToFile != nil {
			if err := t.ToFile.Write(&t.held[i]); err != nil {
				t.Read = t.readAt[i]
				return atMessage(t.Read, err)
			}
		}
		if t.Summary != nil {
			t.Summary.add(&t.held[i])
		}
	}
	return nil
}

func (t *Transfer) release() {
	clear(t.held)
	t.held, t.readAt, t.heldBytes, t.put = t.held[:0], t.readAt[:0], 0, 0
}

// CommitError is a failure of Transfer.Commit. It concerns the messages after Done, up to Read.
type CommitError struct{ error }

func (e CommitError) Unwrap() error { return e.error }

func (t *Transfer) commit(ctx context.Context) error {
	if err := t.write(ctx); err != nil {
		return err
	}
	if err := t.Commit(); err != nil {
		return CommitError{err}
	}
	t.Written = Count{t.Written.Messages + t.pending.Messages, t.Written.Bytes + t.pending.Bytes}
	t.committed, t.pending = t.Read, Count{}
	return nil
}

// Done returns the input position of the last commit, or the one before the range.
func (t *Transfer) Done() int64 { return max(t.committed.Messages, int64(t.Filter.first)-1) }
