package history

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// maxOpenQueues is how many queues an answer names for their uncommitted puts and gets.
const maxOpenQueues = 5

// OpenWork counts the puts and gets that have no entries yet, because their units of work have not ended.
type OpenWork struct {
	Count  int      `json:"count"`
	Queues []string `json:"queues"`         // those with the most
	More   bool     `json:"more,omitempty"` // further queues have some
}

// Events is Reader.Events with the open work on the queues that the query selects.
func (h *History) Events(ctx context.Context, q Query) (Answer, error) {
	open := h.openWork(q) // first, so that work that ends meanwhile has its entries
	a, err := h.Reader(ctx).Events(ctx, q)
	a.Coverage.Uncommitted = open
	a.Coverage.Describe(time.UTC)
	return a, err
}

// openWork returns nil if there is none.
func (h *History) openWork(q Query) *OpenWork {
	type queue struct {
		name  string
		count int
	}
	var queues []queue
	h.sampler.source.EachUncommitted(func(name string, count int) {
		if (q.Queue == "" || objdef.Generic(q.Queue, name)) && (q.Sees == nil || q.Sees(name, "")) {
			queues = append(queues, queue{name, count})
		}
	})
	if len(queues) == 0 {
		return nil
	}
	slices.SortFunc(queues, func(a, b queue) int { return cmp.Or(cmp.Compare(b.count, a.count), strings.Compare(a.name, b.name)) })
	open := &OpenWork{More: len(queues) > maxOpenQueues}
	for i, one := range queues {
		open.Count += one.count
		if i < maxOpenQueues {
			open.Queues = append(open.Queues, one.name)
		}
	}
	return open
}

func (w *OpenWork) note() string {
	what, where := fmt.Sprintf("%d puts or gets", w.Count), strings.Join(w.Queues, ", ")
	if w.Count == 1 {
		what = "1 put or get"
	}
	if w.More {
		where += " and other queues"
	}
	return fmt.Sprintf("Not committed yet: %s on %s. A put or get appears when its unit of work ends.", what, where)
}
