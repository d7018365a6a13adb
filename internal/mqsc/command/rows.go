package command

import (
	"iter"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// What a DISPLAY of records or status asks for, and the rows that answer it.

// Selection is what a DISPLAY wants of each row.
type Selection struct {
	All    bool
	Asked  map[string]bool
	Always []string
}

// Select reads the attribute list of a status or record DISPLAY. groups expands group words.
func Select(c *attr.Command, always []string, groups map[string][]string) Selection {
	q := Selection{Asked: map[string]bool{}, Always: always}
	listed := false
	for i := range c.Params {
		p := &c.Params[i]
		switch g := groups[p.Key]; {
		case p.Key == "ALL":
			q.All = true
		case g != nil:
			listed = true
			for _, k := range g {
				q.Asked[k] = true
			}
		case !p.HasValue && p.Attr != nil:
			listed = true
			q.Asked[p.Key] = true
		default:
			continue // the handler must read it
		}
		c.MarkRead(p.Key)
	}
	if !listed && !strings.HasSuffix(c.Name, "*") {
		q.All = true
	}
	if c.Where != nil {
		q.Asked[c.Where.Key] = true
	}
	return q
}

func (q *Selection) Wants(name string) bool {
	return q.All || q.Asked[name] || objdef.HasWord(q.Always, name)
}

// ShowRows answers a status DISPLAY. vals holds what a row has by keyword: what is absent is not shown, what is blank
// is shown blank. It returns nil when WHERE leaves nothing.
func ShowRows(c *attr.Command, kind attr.Kind, q Selection, rows []map[string]string) *attr.Reply {
	out := slices.Collect(Rows(c, kind, q, slices.Values(rows)))
	if len(out) == 0 {
		return nil
	}
	return RowsReply(out)
}

// Rows is ShowRows for one row at a time.
func Rows(c *attr.Command, kind attr.Kind, q Selection, rows iter.Seq[map[string]string]) iter.Seq[attr.Row] {
	return func(yield func(attr.Row) bool) {
		s, ok := attr.SchemaOf(kind)
		if !ok {
			return
		}
		id := RowID(c)
		items := make([]attr.Item, 0, 64) // each row gets a copy of the right length
		for vals := range rows {
			if f := c.Where; f != nil {
				v, ok := vals[f.Key]
				a, known := s.Lookup(f.Key)
				if !ok || !known || !FilterMatches(f, a, v) {
					continue
				}
			}
			items = items[:0]
			for i := range s.Attrs {
				a := &s.Attrs[i]
				v, ok := vals[a.Name]
				if ok && (a.Positional || q.Wants(a.Name)) {
					items = append(items, attr.Item{Key: a.Name, Val: v, Attr: a})
				}
			}
			if !yield(attr.Row{ID: id, Items: slices.Clone(items)}) {
				return
			}
		}
	}
}

// OrElse gives the reply, or the refusal when nothing was found.
func OrElse(r, none *attr.Reply) *attr.Reply {
	if r == nil {
		return none
	}
	return r
}

func RowID(c *attr.Command) string {
	if c.Spec != nil {
		return c.Spec.Success
	}
	return ""
}

// RowsReply answers with rows that are there already.
func RowsReply(rows []attr.Row) *attr.Reply {
	return &attr.Reply{Rows: func(yield func(attr.Row) bool) {
		for _, r := range rows {
			if !yield(r) {
				return
			}
		}
	}}
}
