package replica

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// The connection of a snapshot. The receiver may answer before it has read everything, and that answer is the reason to report.

func (t *transport) serveSnapshot(c *connection, name string, header []byte) error {
	in, size, err := parseSnapshotHeader(header)
	if err != nil {
		return err
	}
	c.readLimit = stallLimit
	failure := t.onSnapshot(t.ctx, in, size, &dataReader{in: c.in})
	if err = c.sendFrame(frameResult, encodeResult(failure)); failure == nil {
		return err
	}
	t.warnOnce(name, "a snapshot could not be received", failure)
	// Closing a connection with unread data resets it, which could destroy the answer.
	defer clock.Real().AfterFunc(t.silence(), c.close).Stop()
	_, _ = io.Copy(io.Discard, c.in)
	return nil
}

// snapshotTransfer is the sender's end.
type snapshotTransfer struct {
	conn     *connection
	net      *transport
	peer     string
	answered chan struct{}
	answer   error // set before answered is closed
}

func (t *transport) openTransfer(ctx context.Context, name string) (*snapshotTransfer, error) {
	c, err := t.dial(ctx, name)
	if err != nil {
		return nil, err
	}
	c.readLimit = 0
	s := &snapshotTransfer{conn: c, net: t, peer: name, answered: make(chan struct{})}
	go func() {
		defer close(s.answered)
		s.answer = readResult(c.in)
		c.close()
	}()
	return s, nil
}

func (s *snapshotTransfer) close() {
	s.conn.close()
	<-s.answered
}

func (s *snapshotTransfer) send(out envelope, size int64, file io.Reader) error {
	header, err := appendEnvelope(le.AppendUint64(nil, uint64(size)), out)
	if err == nil {
		err = s.conn.sendFrame(frameSnapshot, header)
	}
	for buf := make([]byte, dataFrameLen); size > 0 && err == nil; size -= dataFrameLen {
		data := buf[:min(size, dataFrameLen)]
		if _, err = io.ReadFull(file, data); err == nil {
			err = s.conn.sendFrame(frameData, data)
		}
	}
	if err != nil {
		if s.close(); s.answer != nil && !isDisconnect(s.answer) {
			return s.answer
		}
	}
	return err
}

// awaitResult waits while the receiver checks the snapshot, which takes as long as the snapshot is large.
func (s *snapshotTransfer) awaitResult() error {
	clk := s.net.clk
	for heardAt, busyAt := clk.Now(), clk.Now(); ; {
		select {
		case <-s.answered:
			return s.answer
		case <-clk.After(time.Second):
		}
		now := clk.Now()
		if r, heard := s.net.reportOf(s.peer); heard {
			if heardAt = now; r.Activity != "" {
				busyAt = now
			}
		}
		if now.Sub(heardAt) > stallLimit || now.Sub(busyAt) > snapshotWait {
			return errors.New("the receiver does not answer")
		}
	}
}
