package main

// \dq, \dc, \ds and \df list objects with their state, in one table.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/textwrap"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// listing is a DISPLAY command, and those that add columns to its rows.
type listing struct {
	object, attributes string
	columns, more      string // more follow with a +
	joins              []lookup
}

// lookup adds the attributes of the rows whose key has the value of a listed row's attribute on.
type lookup struct {
	command  string // with %s for the pattern
	key, on  string
	defaults map[string]any // for a listed row without such a row
}

var listings = map[string]listing{
	"dq": {"QUEUE", "CURDEPTH MAXDEPTH IPPROCS OPPROCS USAGE DEFPSIST NPMCLASS TARGET RNAME RQMNAME DESCR",
		"queue type curdepth maxdepth ipprocs opprocs target rname rqmname", "npmclass defpsist usage descr", nil},
	"dc": {"CHANNEL", "CHLTYPE XMITQ CONNAME MCAUSER SSLCIPH DESCR", "channel chltype status msgs xmitq conname", "mcauser sslciph descr",
		[]lookup{{"CHSTATUS(%s) STATUS MSGS", "channel", "channel", map[string]any{"status": "INACTIVE"}}}},
	"ds": {"SUB", "TOPICSTR DEST DESTQMGR DURABLE SUBTYPE SELECTOR", "sub topicstr durable nummsgs curdepth", "dest destqmgr subtype selector",
		[]lookup{{"SBSTATUS(%s) NUMMSGS", "subid", "subid", nil}, {"QLOCAL(*) CURDEPTH", "queue", "dest", nil}}},
	"df": {"FLSTATUS", "ALL", "flow status msgsin msgsout backouts exceptions", "threads lasterr", nil},
}

// list prints a listing. Without a pattern, it leaves out the SYSTEM objects. One without quotes matches as typed and in upper case.
func (s *session) list(ctx context.Context, name, arg string) error {
	name, more := strings.CutSuffix(name, "+")
	l, patterns := listings[name], slices.Compact([]string{cmp.Or(arg, "*"), strings.ToUpper(cmp.Or(arg, "*"))})
	if quoted := len(arg) > 2 && arg[0] == '\'' && arg[len(arg)-1] == '\''; quoted {
		patterns = []string{strings.ReplaceAll(arg[1:len(arg)-1], "''", "'")}
	} else if strings.ContainsAny(arg, " '") {
		return fmt.Errorf(`\%s takes one name, which may end with *`, name)
	}
	if _, err := s.direct(name); err != nil {
		return err
	}
	var rows, proxies []map[string]any
	for _, pattern := range patterns {
		pattern = spell(pattern, pattern != "*")
		found, err := s.listedRows(ctx, l, pattern)
		if rows = append(rows, found...); err == nil && l.object == "SUB" {
			found, err = s.displayRows(ctx, "SUB("+pattern+") SUBTYPE(PROXY)")
			proxies = append(proxies, found...)
		}
		if err != nil {
			return fmt.Errorf(`\%s: %w`, name, err)
		}
	}
	keys := strings.Fields(l.columns)
	if more {
		keys = append(keys, strings.Fields(l.more)...)
	}
	lines := listingLines(name, keys, rows, arg == "", s.width())
	if len(proxies) > 0 {
		lines = append(lines, textwrap.Counted(len(proxies), "proxy subscription")+" hidden; DISPLAY SUB(*) SUBTYPE(PROXY) shows them")
	}
	_, err := fmt.Fprintln(s.out, strings.Join(lines, "\n"))
	return err
}

// listedRows returns the objects of a listing that match a pattern, with their joined attributes.
func (s *session) listedRows(ctx context.Context, l listing, pattern string) ([]map[string]any, error) {
	rows, err := s.displayRows(ctx, fmt.Sprintf("%s(%s) %s", l.object, pattern, l.attributes))
	for i := 0; i < len(l.joins) && err == nil && len(rows) > 0; i++ {
		var others []map[string]any
		others, err = s.displayRows(ctx, strings.Replace(l.joins[i].command, "%s", pattern, 1))
		l.joins[i].apply(rows, others, s.qmgr)
	}
	return rows, err
}

// apply changes no attribute that a row has. Of several rows with one key, such as a channel's instances, it adds up MSGS.
func (j lookup) apply(rows, others []map[string]any, qmgr string) {
	byKey := map[any]map[string]any{}
	for _, other := range others {
		first := byKey[other[j.key]]
		if first == nil {
			byKey[other[j.key]] = other
		} else if _, counted := first["msgs"]; counted {
			first["msgs"] = wholeNumber(first["msgs"]) + wholeNumber(other["msgs"])
		}
	}
	for _, row := range rows {
		other := byKey[row[j.on]]
		if destination, _ := row["destqmgr"].(string); j.on == "dest" && cmp.Or(strings.TrimSpace(destination), qmgr) != qmgr {
			continue // a local queue of that name is another one
		}
		if other == nil {
			other = j.defaults
		}
		for key, value := range other {
			if _, has := row[key]; !has {
				row[key] = value
			}
		}
	}
}

func wholeNumber(value any) (n int64) {
	_, _ = fmt.Sscan(fmt.Sprint(value), &n) // a blank counts as 0
	return n
}

func listingLines(command string, keys []string, objects []map[string]any, hideSystem bool, width int) []string {
	cells, count := grid{}, 0
	for _, object := range objects {
		if hideSystem && strings.HasPrefix(cellText(object[keys[0]]), "SYSTEM.") {
			continue
		}
		for key, value := range object {
			cells.add(key).set(count, cellText(value))
		}
		count++
	}
	rows, names := rowNumbers(count), cells[keys[0]]
	slices.SortStableFunc(rows, func(a, b int) int { return strings.Compare(names.text(a), names.text(b)) })
	keys = append(keys[:1:1], slices.DeleteFunc(slices.Clone(keys[1:]), func(key string) bool {
		return count > 0 && cells[key].isBlank()
	})...)
	lines, omitted := cells.layOut(keys, rows, width)
	var notes []string
	footer := fmt.Sprintf("Rows: %d", len(rows))
	if hidden := len(objects) - len(rows); hidden > 0 {
		notes = append(notes, fmt.Sprintf(`%s hidden; \%s * shows them`, textwrap.Counted(hidden, "SYSTEM object"), command))
	}
	if omitted > 0 {
		footer += fmt.Sprintf(", columns that do not fit: %d", omitted)
	}
	return slices.Concat(slices.Collect(lines), []string{footer}, notes)
}

// nothingFound are the reasons of a DISPLAY that matches nothing.
var nothingFound = []mqi.RC{mqi.MQRC_UNKNOWN_OBJECT_NAME, mqi.MQRC_NO_SUBSCRIPTION, mqi.MQRCCF_CHL_STATUS_NOT_FOUND,
	mqi.MQRCCF_CHANNEL_NOT_FOUND, mqi.MQRCCF_NONE_FOUND}

// displayRows runs a DISPLAY command, and returns its objects.
func (s *session) displayRows(ctx context.Context, what string) ([]map[string]any, error) {
	var out bytes.Buffer
	if _, err := s.door.script(ctx, strings.NewReader("DISPLAY "+what+"\n"), &out, mqsc.RunOptions{JSON: true}, s.f.wait); err != nil {
		return nil, err
	}
	var reply struct {
		ReasonCode mqi.RC
		Text       []string
		Objects    []map[string]any
	}
	in := json.NewDecoder(&out)
	in.UseNumber()
	if err := in.Decode(&reply); err != nil {
		return nil, err
	}
	if len(reply.Objects) == 0 && reply.ReasonCode != 0 && !slices.Contains(nothingFound, reply.ReasonCode) {
		return nil, errors.New(cellText(strings.Join(reply.Text, " ")))
	}
	return reply.Objects, nil
}
