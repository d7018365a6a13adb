package graph

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/message"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

var editableHeaders = map[string][]string{
	"MQHEADER":   {"MQMD", "MQDLH"},
	"HTTPHEADER": {"HTTPInputHeader", "HTTPReplyHeader", "HTTPRequestHeader", "HTTPResponseHeader"},
}

// HeaderEdit is one item of DELHDR, ADDHDR or SETHDR.
type HeaderEdit struct {
	Key           string
	Header, Field string
	Value         esql.Value
	From          Location // if Value is NULL
}

// HeaderEdits returns the changes of an MQHEADER or HTTPHEADER node, in the order in which they apply.
func (n Node) HeaderEdits() (edits []HeaderEdit, err error) {
	for _, key := range []string{"DELHDR", "ADDHDR", "SETHDR"} {
		for _, item := range objdef.Items(n.Get(key)) {
			e, err := n.parseEdit(key, item)
			if err != nil {
				return nil, fmt.Errorf("%s(%q): %w", key, item, err)
			}
			edits = append(edits, e)
		}
	}
	return edits, nil
}

func (n Node) parseEdit(key, item string) (e HeaderEdit, err error) {
	target, value, hasValue := strings.Cut(item, "=")
	e.Key = key
	e.Header, e.Field, _ = strings.Cut(target, ".")
	switch {
	case !slices.Contains(editableHeaders[n.Type], e.Header):
		return e, fmt.Errorf("the header must be one of %s", strings.Join(editableHeaders[n.Type], ", "))
	case hasValue != (key == "SETHDR"), key != "DELHDR" && hasValue != (e.Field != ""):
		return e, errors.New("ADDHDR takes 'header', SETHDR 'header.field=value', and DELHDR 'header' or 'header.field'")
	case strings.HasPrefix(value, "$"):
		e.From, err = ParseLocation(value)
	case hasValue:
		e.Value = esql.Char(value)
		if constant, ok := esql.Constant(value); ok && n.Type == "MQHEADER" {
			e.Value = constant
		}
	}
	if err == nil && n.Type == "MQHEADER" && e.Field != "" {
		e.Value, err = message.FieldValue(e.Header, e.Field, e.Value)
	}
	return e, err
}
