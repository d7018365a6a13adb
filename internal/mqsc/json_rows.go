package mqsc

import (
	"bufio"
	"encoding/json"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// writeJSONRows writes the member "objects" of a jsonLine, unless there is no row. Each row is the JSON of its JSONParameters.
func writeJSONRows(w *bufio.Writer, rows iter.Seq[attr.Row]) {
	var layout jsonLayout
	written := false
	for row := range rows {
		if written {
			w.WriteByte(',')
		} else {
			w.WriteString(`,"objects":[`)
		}
		w.Write(layout.appendRow(w.AvailableBuffer(), row.Items))
		written = true
	}
	if written {
		w.WriteByte(']')
	}
}

// jsonLayout is the order of the last row's members. The next row usually has the same keys.
type jsonLayout struct {
	keys    []string // of the row's items
	members []jsonMember
}

type jsonMember struct {
	name []byte // quoted, with its colon
	item int
}

func (l *jsonLayout) appendRow(dst []byte, items []attr.Item) []byte {
	if !slices.EqualFunc(l.keys, items, func(key string, it attr.Item) bool { return key == it.Key }) {
		l.arrange(items)
	}
	dst = append(dst, '{')
	for i, m := range l.members {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendJSON(append(dst, m.name...), jsonValue(&items[m.item]))
	}
	return append(dst, '}')
}

func (l *jsonLayout) arrange(items []attr.Item) {
	l.keys, l.members = l.keys[:0], l.members[:0]
	places := make(map[string]int, len(items))
	for i := range items {
		l.keys, places[strings.ToLower(items[i].Key)] = append(l.keys, items[i].Key), i
	}
	for _, name := range slices.Sorted(maps.Keys(places)) {
		l.members = append(l.members, jsonMember{append(appendJSON(nil, name), ':'), places[name]})
	}
}

// appendJSON appends what json.Marshal makes of a result of jsonValue, and avoids its cost for numbers and plain texts.
func appendJSON(dst []byte, value any) []byte {
	switch v := value.(type) {
	case int64:
		return strconv.AppendInt(dst, v, 10)
	case string:
		if !strings.ContainsFunc(v, mayNeedEscape) {
			return append(append(append(dst, '"'), v...), '"')
		}
	}
	encoded, _ := json.Marshal(value) // texts and lists of them always encode
	return append(dst, encoded...)
}

func mayNeedEscape(r rune) bool {
	return r < ' ' || r > '~' || r == '"' || r == '\\' || r == '<' || r == '>' || r == '&'
}
