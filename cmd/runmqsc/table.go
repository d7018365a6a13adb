package main

// Tables: the JSON replies of a script, shown with one row per object.

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"

	"github.com/chzyer/readline"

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

// operators gives the results of compareCells that satisfy each operator.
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

func (f filter) matches(row map[string]string) bool {
	cell, has := row[f.key]
	if operators[f.op] == nil {
		return has && strings.HasPrefix(cell, strings.TrimSuffix(f.value, "*")) == (f.op == "LK")
	}
	if f.key == "uncom" {
		return has && command.UncommittedMatches(f.op, f.value, cell)
	}
	if cell == "" && f.value != "" { // such as MSGAGE without monitoring, which is neither above nor below a limit
		return has && f.op == "NE"
	}
	return has && slices.Contains(operators[f.op], compareCells(cell, f.value))
}

// compareCells orders numbers by value, and before any text.
func compareCells(a, b string) int {
	x, errA := strconv.ParseInt(a, 10, 64)
	y, errB := strconv.ParseInt(b, 10, 64)
	switch {
	case errA == nil && errB == nil:
		return cmp.Compare(x, y)
	case errA == nil:
		return -1
	case errB == nil:
		return 1
	}
	return strings.Compare(a, b)
}

// tableWriter turns lines of JSON replies into tables.
type tableWriter struct {
	view    *view
	out     io.Writer
	width   int // 0 for no limit
	partial []byte
	refused int // replies that lack an attribute of the sort order or of a filter
}

func (w *tableWriter) Write(p []byte) (int, error) {
	for piece := range bytes.Lines(p) {
		if w.partial = append(w.partial, piece...); piece[len(piece)-1] != '\n' {
			break
		}
		var reply struct {
			Command string
			Text    []string
			Objects []map[string]any
		}
		in := json.NewDecoder(bytes.NewReader(w.partial))
		in.UseNumber()
		if err := in.Decode(&reply); err != nil {
			return 0, err
		}
		w.partial = nil
		if len(reply.Objects) > 0 {
			reply.Text = append(w.table(reply.Objects, reply.Command), reply.Text...)
		}
		if _, err := fmt.Fprintln(w.out, strings.Join(reply.Text, "\n")); err != nil {
			return 0, err
		}
	}
	return len(p), nil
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

func (w *tableWriter) table(objects []map[string]any, display string) []string {
	object, named := displayedBy(display)
	v, present := w.view, map[string]bool{}
	rows := make([]map[string]string, len(objects))
	for i := range objects {
		rows[i] = map[string]string{}
		for key, value := range objects[i] {
			rows[i][key], present[key] = cellText(value), true
			if (value == "yes" || value == "no") && isFlag(strings.ToUpper(key)) { // JSON has only these keywords in lower case
				rows[i][key] = strings.ToUpper(rows[i][key])
			}
		}
	}
	for _, f := range v.filters {
		if !present[f.key] {
			w.refused++
			return []string{fmt.Sprintf(`The reply has no %s to filter by. Clear the setting (enter \filter alone, or omit --filter), `+
				"or display the attribute if these objects have it.", strings.ToUpper(f.key))}
		}
	}
	keys := slices.Sorted(maps.Keys(present))
	orderColumns(keys, append(named, v.sort), rows)
	if name := nameKey(object, present); name != "" {
		keys = append([]string{name}, slices.DeleteFunc(keys, func(key string) bool { return key == name })...)
	}
	rows = slices.DeleteFunc(rows, func(row map[string]string) bool {
		return v.hideSystem && strings.HasPrefix(row[keys[0]], "SYSTEM.") ||
			slices.ContainsFunc(v.filters, func(f filter) bool { return !f.matches(row) })
	})
	slices.SortStableFunc(rows, func(a, b map[string]string) int {
		if v.descending {
			a, b = b, a
		}
		return compareCells(a[v.sort], b[v.sort])
	})
	lines, omitted := layOut(keys, rows, w.width)
	if omitted > 0 && len(rows) == 1 {
		lines, omitted = layOutOne(keys, rows[0]), 0
	}
	footer := fmt.Sprintf("Rows: %d", len(rows))
	if v.sort != "" && !present[v.sort] {
		footer += ", unsorted: the reply has no " + strings.ToUpper(v.sort)
		if !v.optionalSort {
			w.refused++
		}
	}
	if hidden := len(objects) - len(rows); hidden > 0 {
		footer += fmt.Sprintf(", hidden: %d", hidden)
	}
	if omitted > 0 {
		footer += fmt.Sprintf(", columns that do not fit: %d", omitted)
	}
	return append(lines, footer)
}

// layOut aligns the columns. It omits those that exceed the width, except the first, and never shortens a value.
func layOut(keys []string, rows []map[string]string, width int) (lines []string, omitted int) {
	cellWidth := func(text string) int { return readline.Runes{}.WidthAll([]rune(text)) }
	lines = make([]string, len(rows)+1)
	used := 0
	for _, key := range keys {
		cells, widest := []string{strings.ToUpper(key)}, len(key)
		for _, row := range rows {
			cells, widest = append(cells, row[key]), max(widest, cellWidth(row[key]))
		}
		if width > 0 && used > 0 && used+widest > width {
			omitted++
			continue
		}
		used += widest + 2
		for i, cell := range cells {
			lines[i] += cell + strings.Repeat(" ", widest+2-cellWidth(cell))
		}
	}
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], " ")
	}
	return lines, omitted
}
