package obs

import (
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxPendingLog = 1 << 20 // bytes queued for a slow log reader
	flushTimeout  = time.Second
)

var droppedLines atomic.Uint64

// DroppedLogLines is the number of lines that the LossyWriters of this process could not write.
func DroppedLogLines() uint64 { return droppedLines.Load() }

// LossyWriter keeps a stalled or closed log reader from blocking the queue manager. Each Write is one line. Lines that
// overflow the queue or fail to be written are dropped and counted, and the gap is reported once the reader catches up.
type LossyWriter struct {
	w io.Writer

	mu         sync.Mutex
	queue      [][]byte
	size       int
	unreported int
	drained    chan struct{} // non-nil while drain runs
}

// NewLossyWriter wraps w.
func NewLossyWriter(w io.Writer) *LossyWriter { return &LossyWriter{w: w} }

// Write queues a line. It never blocks or fails.
func (l *LossyWriter) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.size >= maxPendingLog {
		l.drop()
		return len(p), nil
	}
	l.queue, l.size = append(l.queue, append([]byte{}, p...)), l.size+len(p)
	if l.drained == nil {
		l.drained = make(chan struct{})
		go l.drain()
	}
	return len(p), nil
}

func (l *LossyWriter) drop() {
	l.unreported++
	droppedLines.Add(1)
}

func (l *LossyWriter) drain() {
	for line := l.next(nil); line != nil; {
		_, err := l.w.Write(line)
		line = l.next(err)
	}
}

// next records the outcome of the last write and returns the line to write now, or nil when there is none.
func (l *LossyWriter) next(last error) (line []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if last != nil {
		l.drop()
	}
	switch {
	case len(l.queue) > 0:
		line, l.queue = l.queue[0], l.queue[1:]
		l.size -= len(line)
	case l.unreported > 0 && last == nil:
		line = fmt.Appendf(nil, `{"level":"warn","dropped":%d,"message":"log lines were dropped: the reader did not accept them"}`+"\n", l.unreported)
		l.unreported = 0
	default:
		close(l.drained)
		l.queue, l.drained = nil, nil
	}
	return line
}

// Flush waits until the queued lines are written, for one second at most.
func (l *LossyWriter) Flush() {
	l.mu.Lock()
	drained := l.drained
	l.mu.Unlock()
	if drained == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), flushTimeout)
	defer cancel()
	select {
	case <-drained:
	case <-ctx.Done():
	}
}
