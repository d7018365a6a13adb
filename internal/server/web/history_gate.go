package web

import (
	"context"
	"encoding/json"
	"net/http"

	"golang.org/x/sync/semaphore"

	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

const (
	smallHistoryReply   = 32 << 10 // needs no reservation, so the console's live charts never lack one
	largeHistoryReplies = 4        // that can be on their way at once, whatever their size
)

// historyGate lets one request read the history at a time, which bounds their memory and leaves the other CPUs to messages.
// While a client takes its reply, the request holds only a reservation for those bytes.
type historyGate struct {
	turn      chan struct{}
	replies   *semaphore.Weighted
	maxWeight int64
}

// newHistoryGate takes the memory budget of the process.
func newHistoryGate(memory int64) *historyGate {
	size := min(memory/16, history.MaxAnswerBytes)
	return &historyGate{turn: make(chan struct{}, 1), replies: semaphore.NewWeighted(size), maxWeight: size / largeHistoryReplies}
}

func (g *historyGate) serve(w http.ResponseWriter, r *http.Request, read func() (any, error)) error {
	body, err := g.encode(r.Context(), read)
	if err != nil {
		return err
	}
	if len(body) > smallHistoryReply {
		weight := min(int64(len(body)), g.maxWeight)
		if !g.replies.TryAcquire(weight) {
			return exchange.Refuse("MQWB9111E", "other clients are still receiving long answers of the history; try again, or ask for less")
		}
		defer g.replies.Release(weight)
	}
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	_, _ = w.Write(body) // the client has gone
	return nil
}

func (g *historyGate) encode(ctx context.Context, read func() (any, error)) ([]byte, error) {
	select {
	case g.turn <- struct{}{}:
		defer func() { <-g.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	reply, err := read()
	if err != nil {
		return nil, err
	}
	body, err := json.Marshal(reply)
	return append(body, '\n'), err
}
