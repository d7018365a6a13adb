package admin

import (
	"context"
	"iter"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
)

// maxHeldRows is how many rows of a status command are in memory at once.
const maxHeldRows = 500

// showRows merges the built-in rows with those of the providers. It returns nil if no row is left.
func (x *exec) showRows(kind attr.Kind, q command.Selection, rows []map[string]string) *attr.Reply {
	return x.showEach(context.Background(), kind, q, slices.Values(rows), len(rows))
}

// showMany is showRows for a status of which there can be very many, such as that of each connection. A long reply is
// made while it is read, so rows must work a second time, after the command has returned.
// It yields nil for a row that it leaves out, so that it can be stopped there too.
func (x *exec) showMany(kind attr.Kind, q command.Selection, rows iter.Seq[map[string]string]) *attr.Reply {
	return x.showEach(x.Context(), kind, q, rows, maxHeldRows)
}

// showEach holds the whole reply unless it has more than held built-in rows, or more than maxHeldRows from a Provider.Many.
// It fails if ctx ends meanwhile.
func (x *exec) showEach(ctx context.Context, kind attr.Kind, q command.Selection, builtin iter.Seq[map[string]string],
	held int) *attr.Reply {
	sources := []iter.Seq[map[string]string]{x.amended(builtin)}
	for _, p := range x.providers {
		if p.Rows != nil && !x.provided {
			rows := p.Rows(x.Request)
			sources, held = append(sources, slices.Values(rows)), held+len(rows)
		}
		if p.Many != nil && !x.provided {
			sources, held = append(sources, p.Many(x.Request)), held+maxHeldRows
		}
	}
	x.provided = true
	skip := x.skip
	defer func() { ctx = context.Background() }() // a long reply must not lose rows silently, so its reader decides when to stop
	rows := command.Rows(x.c, kind, q, func(yield func(map[string]string) bool) {
		for _, source := range sources {
			for row := range source {
				membudget.BrakeSometimes()
				if ctx.Err() != nil || row != nil && (skip == nil || !skip(row)) && !yield(row) {
					return
				}
			}
		}
	})
	var all []attr.Row
	for row := range rows {
		if len(all) == held {
			return &attr.Reply{Rows: rows, StopWith: func(reader context.Context) { ctx = reader }}
		}
		all = append(all, row)
	}
	if err := ctx.Err(); err != nil {
		return command.Interrupted(err)
	}
	if len(all) == 0 {
		return nil
	}
	return command.RowsReply(all)
}

func (x *exec) amended(rows iter.Seq[map[string]string]) iter.Seq[map[string]string] {
	return func(yield func(map[string]string) bool) {
		for row := range rows {
			for _, p := range x.providers {
				if p.Amend != nil && row != nil {
					p.Amend(x.Request, row)
				}
			}
			if !yield(row) {
				return
			}
		}
	}
}

// rowsFor returns the rows that row makes of a list. showMany leaves out those that are nil.
func rowsFor[T any](list []T, row func(T) map[string]string) iter.Seq[map[string]string] {
	return func(yield func(map[string]string) bool) {
		for _, item := range list {
			if !yield(row(item)) {
				return
			}
		}
	}
}
