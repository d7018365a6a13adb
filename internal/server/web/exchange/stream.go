package exchange

import (
	"bufio"
	"context"
	"encoding/json"
	"net/http"
	"sync"
)

// Stream is a response that is sent piece by piece.
type Stream struct {
	http.ResponseWriter
	rc *http.ResponseController
}

// NewStream begins one. The connection is closed behind it: when a full duplex handler leaves some of the request's body
// unread, net/http reads it to its end and then watches the connection for the reader's going away, beside the reading of
// the next request.
func NewStream(w http.ResponseWriter) (*Stream, error) {
	rc := http.NewResponseController(w)
	if err := rc.EnableFullDuplex(); err != nil {
		return nil, err
	}
	w.Header().Set("Connection", "close")
	return &Stream{w, rc}, nil
}

// NewReplyStream begins a stream for a request that has been read to its end, and keeps the connection open.
func NewReplyStream(w http.ResponseWriter) *Stream { return &Stream{w, http.NewResponseController(w)} }

// Until returns a context that also ends when a channel is closed. Unlike EndReads, it leaves the connection usable.
// The caller must call stop.
func Until(ctx context.Context, ends ...<-chan struct{}) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watchers sync.WaitGroup
	for _, end := range ends {
		watchers.Go(func() {
			select {
			case <-end:
				cancel()
			case <-ctx.Done():
			}
		})
	}
	return ctx, func() {
		cancel()
		watchers.Wait()
	}
}

// FlushError sends what was written.
func (s *Stream) FlushError() error { return s.rc.Flush() }

// lastLine ends a stream.
type lastLine struct {
	End   *int     `json:"end,omitempty"`
	Error *Problem `json:"error,omitempty"`
	Kept  string   `json:"kept,omitempty"`
}

// Lines writes JSON lines to a stream.
type Lines struct {
	// Kept names, in the last line, a reply queue that was not deleted.
	Kept string

	s *Stream
	w *bufio.Writer
	e *json.Encoder
}

// NewLines begins a successful reply.
func NewLines(w http.ResponseWriter) (*Lines, error) {
	st, err := NewStream(w)
	if err != nil {
		return nil, err
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	w.WriteHeader(http.StatusOK)
	l := &Lines{s: st, w: bufio.NewWriterSize(st, 32<<10)}
	l.e = json.NewEncoder(l.w)
	l.e.SetEscapeHTML(false)
	return l, nil
}

// Encode adds a line.
func (l *Lines) Encode(v any) error { return l.e.Encode(v) }

// Write adds a part of a line that is already encoded.
func (l *Lines) Write(p []byte) (int, error) { return l.w.Write(p) }

// Flush sends the lines so far.
func (l *Lines) Flush() error {
	if err := l.w.Flush(); err != nil {
		return err
	}
	return l.s.FlushError()
}

// End writes the last line. A reader that is gone needs none.
func (l *Lines) End(n int, err error) error {
	last := lastLine{End: &n, Kept: l.Kept}
	if err != nil {
		last = lastLine{Error: ProblemOf(err)}
	}
	if l.e.Encode(last) == nil {
		_ = l.Flush()
	}
	return nil
}
