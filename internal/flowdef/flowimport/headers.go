package flowimport

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

var httpHeaderProperties = []string{"httpInputHeader", "httpReplyHeader", "httpRequestHeader", "httpResponseHeader"}

var headerAction = choice("Add=ADD AddHeader=ADD Modify=SET ModifyHeader=SET DeleteHeader=DELETE CarryForward=KEEP CarryForwardHeader=KEEP")

// translateHeaders fills ADDHDR, SETHDR and DELHDR.
func (f *Flow) translateHeaders(n *flatNode, attrs map[string]string) {
	switch n.kind {
	case "MQHeader":
		f.translateMQHeader(n, "MQMD", attrs)
		f.translateMQHeader(n, "MQDLH", attrs)
	case "HTTPHeader":
		for _, property := range httpHeaderProperties {
			f.translateAction(n, property, "HTTP"+property[4:], attrs)
		}
		for _, row := range n.rows {
			f.translateHeaderRow(n, row, attrs)
		}
		n.rows = nil
	}
}

func (f *Flow) translateMQHeader(n *flatNode, header string, attrs map[string]string) {
	prefix := strings.ToLower(header)
	action := f.translateAction(n, prefix+"AAAOptions", header, attrs)
	for _, name := range slices.Sorted(maps.Keys(n.props)) {
		if field, ok := strings.CutPrefix(name, prefix); ok {
			if value := take(n.props, name); (action == "ADD" || action == "SET") && value != "" && value != "Inherit" {
				appendItem(attrs, "SETHDR", header+"."+field+"="+printable(value))
			}
		}
	}
}

func (f *Flow) translateAction(n *flatNode, property, header string, attrs map[string]string) string {
	value := cmp.Or(take(n.props, property), "CarryForward")
	action, err := headerAction(strings.ReplaceAll(value, " ", ""))
	switch {
	case err != nil:
		f.Problems.errorf(n.Position, "%s=%.80q: %v", property, value, err)
	case action == "ADD":
		appendItem(attrs, "ADDHDR", header)
	case action == "DELETE":
		appendItem(attrs, "DELHDR", header)
	}
	return action
}

// translateHeaderRow reads a row of one of the node's four tables, whose columns are a name, a type and a value.
func (f *Flow) translateHeaderRow(n *flatNode, row *element, attrs map[string]string) {
	column := func(suffix string) string {
		for name, value := range row.attrs {
			if strings.HasSuffix(strings.ToLower(name), suffix) && !strings.Contains(name, ":") {
				return printable(value)
			}
		}
		return ""
	}
	i := slices.IndexFunc(httpHeaderProperties, func(p string) bool {
		return strings.Contains(strings.ToLower(row.name), strings.ToLower(strings.TrimSuffix(p[4:], "Header")))
	})
	kind := strings.ToLower(cmp.Or(column("type"), "value"))
	if i < 0 || column("name") == "" || kind != "delete" && (column("value") == "" || (kind == "value") == strings.HasPrefix(column("value"), "$")) {
		f.Problems.errorf(row.Position, "node %q: this row of %s is not supported", n.label, row.name)
		return
	}
	if field := "HTTP" + httpHeaderProperties[i][4:] + "." + column("name"); kind == "delete" {
		appendItem(attrs, "DELHDR", field)
	} else {
		appendItem(attrs, "SETHDR", field+"="+column("value"))
	}
}

func appendItem(attrs map[string]string, key, item string) {
	attrs[key] = strings.TrimPrefix(attrs[key]+attr.ListSep+item, attr.ListSep)
}
