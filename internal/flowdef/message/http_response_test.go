package message

import (
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestAResponseIsPropertiesAndItsBody(t *testing.T) {
	status := HTTPField{StatusCodeField, "503"}
	for name, fields := range map[string][]HTTPField{
		"markup":   {status, {"Link", `<a href="x">&amp; 'é'</Field1>`}, {"Link", "again: 2"}, {"Empty", ""}, {"Spaces", " a\tb\r\n\x01 "}},
		"the most": append(slices.Repeat([]HTTPField{{"A", "&"}}, 16<<10), status),
	} {
		m, err := NewResponse(fields, "JSON", []byte("{}"), esql.ParseOptions{CCSID: utf8CCSID, Encoding: mqi.MQENC_NATIVE})
		if err != nil {
			t.Fatal(err)
		}
		properties, body, err := mqi.SplitProps(&m.MD, m.Data, true)
		if err != nil || string(body) != "{}" || m.MD.Format != mqi.MQFMT_STRING {
			t.Fatalf("%s: the body is %.80q in the format %q: %v", name, body, m.MD.Format, err)
		}
		if !slices.ContainsFunc(properties, func(p mqi.Property) bool { return p.Name == StatusProperty && p.Value.Int == 503 }) {
			t.Errorf("%s: the status is no property", name)
		}
		properties = slices.DeleteFunc(properties, func(p mqi.Property) bool { return !strings.HasPrefix(p.Name, ResponsePrefix) })
		folder := mqi.PropFolders(properties)[0] // as an application with a message handle would forward it
		if got := decodeResponseFolder(folder); len(folder) > maxResponseFolder || !slices.Equal(got, fields) {
			t.Errorf("%s: a folder of %d bytes has %d fields: %.200q", name, len(folder), len(got), got[:min(len(got), 5)])
		}
	}
}
