package main

// Tables: the JSON replies of a script, shown with one row per object.

import (
	"bufio"
	"cmp"
	"encoding/json/jsontext"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
)

// view holds the settings of tables. Attribute names are in lower case, as in the JSON replies.
type view struct {
	on, hideSystem, descending bool
	sort                       string
	filters                    []filter
	optionalSort               bool // a reply without the sort attribute is no failure
}

type filter struct{ key, op, value string }

// operators gives the results of sortKey.compare that satisfy each operator.
var operators = map[string][]int{"EQ": {0}, "NE": {-1, 1}, "LT": {-1}, "LE": {-1, 0}, "GT": {1}, "GE": {0, 1}, "LK": nil, "NL": nil}

func (v *view) setSort(key string) {
	v.sort, v.descending = strings.CutPrefix(strings.ToLower(key), "-")
}

func (v *view) addFilter(text string) error {
	key, rest, _ := strings.Cut(strings.TrimSpace(text), " ")
	op, value, _ := strings.Cut(strings.TrimSpace(rest), " ")
	op, value = strings.ToUpper(op), strings.TrimSpace(value)
	if _, known := operators[op]; !known || value == "" {
		return fmt.Errorf("filter %q: specify an attribute, one of EQ NE LT LE GT GE LK NL, and a value", text)
	}
	if len(value) > 1 && value[0] == '\'' && value[len(value)-1] == '\'' {
		value = strings.ReplaceAll(value[1:len(value)-1], "''", "'")
	} else {
		value = strings.ToUpper(value)
	}
	if (op == "LK" || op == "NL") && !strings.HasSuffix(value, "*") {
		return fmt.Errorf("filter %q: the value of %s must end with *", text, op)
	}
	if operators[op] != nil && !canHaveValue(strings.ToUpper(key), value) {
		return fmt.Errorf("filter %q: %q is not a possible value of %s", text, value, strings.ToUpper(key))
	}
	v.filters = append(v.filters, filter{strings.ToLower(key), op, textfile.Escape(value)}) // as in the cells
	return nil
}

// displayed maps each keyword that DISPLAY shows to its definitions, one for each kind of object that has it.
var displayed = sync.OnceValue(func() map[string][]*attr.Attr {
	byName := map[string][]*attr.Attr{}
	for _, kind := range attr.Kinds() {
		schema, _ := attr.SchemaOf(kind)
		for i := range schema.Attrs {
			if a := &schema.Attrs[i]; a.Display == attr.Yes || a.Display == attr.Selector {
				byName[a.Name] = append(byName[a.Name], a)
			}
		}
	}
	return byName
})

// canHaveValue reports whether a value suits an attribute of some kind of object. An unknown attribute is reported with the reply.
func canHaveValue(keyword, value string) bool {
	known := displayed()[keyword]
	return known == nil || value == "" || slices.ContainsFunc(known, func(a *attr.Attr) bool { return suitsType(a, value) })
}

func isFlag(keyword string) bool {
	return slices.ContainsFunc(displayed()[keyword], func(a *attr.Attr) bool { return a.Type == attr.TFlag })
}

func suitsType(a *attr.Attr, value string) bool {
	switch a.Type {
	case attr.TInt, attr.TIntOrEnum, attr.TEnum:
		_, err := strconv.ParseInt(value, 10, 64)
		return err == nil && a.Type != attr.TEnum || slices.ContainsFunc(a.Enum, func(e attr.EnumVal) bool { return e.Word == value })
	case attr.TFlag:
		return value == "YES" || value == "NO"
	case attr.TDate, attr.TTime:
		_, err := attr.CheckShown(a, value)
		return err == nil
	}
	return true
}

func (f filter) matches(cell string, has bool) bool {
	if operators[f.op] == nil {
		return has && strings.HasPrefix(cell, strings.TrimSuffix(f.value, "*")) == (f.op == "LK")
	}
	if f.key == "uncom" {
		return has && command.UncommittedMatches(f.op, f.value, cell)
	}
	if cell == "" && f.value != "" { // such as MSGAGE without monitoring, which is neither above nor below a limit
		return has && f.op == "NE"
	}
	return has && slices.Contains(operators[f.op], sortKeyOf(cell).compare(sortKeyOf(f.value)))
}

// sortKey orders numbers by value, and before any text.
type sortKey struct {
	isText bool
	number int64
	text   string
}

func sortKeyOf(cell string) sortKey {
	if n, err := strconv.ParseInt(cell, 10, 64); err == nil {
		return sortKey{number: n}
	}
	return sortKey{isText: true, text: cell}
}

func (a sortKey) compare(b sortKey) int {
	switch {
	case a.isText == b.isText:
		return cmp.Or(cmp.Compare(a.number, b.number), strings.Compare(a.text, b.text))
	case b.isText:
		return -1
	}
	return 1
}

// sortRows keeps the order of the rows that have equal cells.
func (v *view) sortRows(r *tableReply, rows []int) {
	by := r.cells[v.sort]
	if by == nil {
		return
	}
	keys, direction := make([]sortKey, r.rows), 1
	for _, row := range rows {
		keys[row] = sortKeyOf(by.text(row))
	}
	if v.descending {
		direction = -1
	}
	slices.SortFunc(rows, func(a, b int) int { return cmp.Or(direction*keys[a].compare(keys[b]), a-b) })
}

// tableWriter turns JSON replies into tables.
type tableWriter struct {
	view    *view
	out     io.Writer
	width   int // 0 for no limit
	refused int // replies that lack an attribute of the sort order or of a filter
}

// show prints the replies that script writes, each as soon as it is complete.
func (w *tableWriter) show(script func(replies io.Writer) error) error {
	in, replies := io.Pipe()
	printed := make(chan error)
	go func() {
		err := w.printAll(in)
		in.CloseWithError(err)
		printed <- err
	}()
	err := script(replies)
	replies.Close()
	return cmp.Or(err, <-printed)
}

func (w *tableWriter) printAll(replies io.Reader) error {
	in := jsontext.NewDecoder(replies, jsontext.AllowDuplicateNames(true)) // the check is expensive
	out := bufio.NewWriterSize(w.out, 32<<10)                              // it keeps the first error for Flush
	for {
		reply, err := readTableReply(in)
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		if reply.rows > 0 {
			reply.text = slices.Insert(reply.text, 0, w.printTable(out, reply))
		}
		fmt.Fprintln(out, strings.Join(reply.text, "\n"))
		if err := out.Flush(); err != nil {
			return err
		}
	}
}

// cellText formats a value. Control characters would act on the terminal, so they become blanks.
// Formatting characters, which can reverse a line, are escaped.
func cellText(value any) string {
	if list, ok := value.([]any); ok {
		texts := make([]string, len(list))
		for i, item := range list {
			texts[i] = cellText(item)
		}
		return strings.Join(texts, ",")
	}
	return textfile.Escape(strings.TrimSpace(strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, fmt.Sprint(value))))
}

// printTable returns the line that follows the table, or that says why there is none.
func (w *tableWriter) printTable(out *bufio.Writer, r *tableReply) (footer string) {
	object, named := displayedBy(r.command)
	v, cells := w.view, r.cells
	for _, f := range v.filters {
		if cells[f.key] == nil {
			w.refused++
			return fmt.Sprintf(`The reply has no %s to filter by. Clear the setting (enter \filter alone, or omit --filter), `+
				"or display the attribute if these objects have it.", strings.ToUpper(f.key))
		}
	}
	keys := slices.Sorted(maps.Keys(cells))
	orderColumns(keys, append(named, v.sort), cells)
	if name := nameKey(object, cells); name != "" {
		keys = append([]string{name}, slices.DeleteFunc(keys, func(key string) bool { return key == name })...)
	}
	rows := slices.DeleteFunc(rowNumbers(r.rows), func(row int) bool {
		return v.hideSystem && strings.HasPrefix(cells[keys[0]].text(row), "SYSTEM.") ||
			slices.ContainsFunc(v.filters, func(f filter) bool { return !f.matches(cells[f.key].cell(row)) })
	})
	v.sortRows(r, rows)
	lines, omitted := cells.layOut(keys, rows, w.width)
	for line := range lines {
		out.WriteString(line)
		out.WriteByte('\n')
	}
	footer = fmt.Sprintf("Rows: %d", len(rows))
	if v.sort != "" && cells[v.sort] == nil {
		footer += ", unsorted: the reply has no " + strings.ToUpper(v.sort)
		if !v.optionalSort {
			w.refused++
		}
	}
	if hidden := r.rows - len(rows); hidden > 0 {
		footer += fmt.Sprintf(", hidden: %d", hidden)
	}
	if omitted > 0 {
		footer += fmt.Sprintf(", columns that do not fit: %d", omitted)
	}
	return footer
}
