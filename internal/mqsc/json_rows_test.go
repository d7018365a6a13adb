package mqsc

import (
	"bufio"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

func TestStreamedRowsEqualTheirEncodedParameters(t *testing.T) {
	var rows []attr.Row
	values := []string{"", " ", "NO", "-12", "007", "a" + attr.ListSep + "b", "é漢\u2028", "a\xffb"}
	for c := range 128 {
		values = append(values, "a"+string(rune(c)))
	}
	for _, kind := range []attr.Kind{"QLOCAL", "CHANNEL(SDR)", "NAMELIST", "CHSTATUS"} {
		schema, _ := attr.SchemaOf(kind)
		for _, value := range values {
			row := attr.Row{Items: []attr.Item{{Key: "DESCR", Val: "replaced"}}}
			for i := range schema.Attrs {
				row.Items = append(row.Items, attr.Item{Key: schema.Attrs[i].Name, Val: value, Attr: &schema.Attrs[i]})
			}
			rows = append(rows, row)
		}
	}
	rows = append(rows, attr.Row{})
	var objects []map[string]any
	for i := range rows {
		objects = append(objects, JSONParameters(&rows[i]))
	}
	want, err := json.Marshal(objects)
	var got strings.Builder
	w := bufio.NewWriter(&got)
	writeJSONRows(w, slices.Values(rows))
	if w.Flush(); err != nil || got.String() != `,"objects":`+string(want) {
		t.Errorf("the %d bytes differ from the %d of json.Marshal: %v", got.Len(), len(want), err)
	}
}
