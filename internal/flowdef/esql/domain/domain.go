// Package domain has the parsers of message bodies: XMLNSC, JSON and BLOB turn bytes into an ESQL message tree and back.
//
// Invariants
//   - Whatever the bytes: no panic, no more memory than ParseOptions.Memory grants, nothing nested deeper than maxDepth.
//   - What Parse made, Serialize writes so that it means the same.
//
// What never happens here: headers (they are MQ's), MQ, input and output.
package domain

import (
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
)

const maxDepth = 1000 // elements inside of each other

var errDepth = fmt.Errorf("nested deeper than %d", maxDepth)

// Set gives the parsers by their names.
type Set struct {
	// Charsets converts code pages other than 819, 1200, 1202 and 1208; nil knows no others.
	Charsets esql.Charsets
}

// Domain finds a parser; it is what esql.Invocation.Domain wants.
func (s Set) Domain(name string) (esql.Domain, bool) {
	switch name {
	case "XMLNSC", "XMLNS", "XML":
		return xmlDomain{Set: s, compact: name == "XMLNSC", namespaces: name != "XML"}, true
	case "JSON":
		return jsonDomain{s}, true
	case "BLOB":
		return blob{}, true
	}
	return nil, false
}

// Body makes the last child of root: an element of a domain whose bytes are parsed when a path enters it.
func (s Set) Body(root *esql.Node, name string, data []byte, o esql.ParseOptions) error {
	d, ok := s.Domain(name)
	if !ok {
		return fmt.Errorf("there is no parser for the domain %s", name)
	}
	n := root.Append(esql.NewPart(name))
	n.SetUnparsed(d, data, o)
	return nil
}

// blob: one field BLOB with the bytes as they are.
type blob struct{}

func (blob) Parse(n *esql.Node, b []byte, o esql.ParseOptions) error {
	if err := o.Memory.Reserve(int64(len(b))); err != nil {
		return err
	}
	n.AppendValue("BLOB", esql.Bytes(b))
	return nil
}

func (blob) Serialize(n *esql.Node, o esql.ParseOptions) ([]byte, error) {
	if err := o.Memory.Expand(n); err != nil {
		return nil, err
	}
	if n.Domain() != "" {
		c := n.Child("BLOB")
		if c == nil {
			return nil, errors.New("it has no field BLOB")
		}
		n = c
	}
	if err := o.Memory.Reserve(n.Size()); err != nil {
		return nil, err
	}
	b, ok := n.Value().Blob()
	if !ok {
		return nil, fmt.Errorf("the field BLOB is a %s", n.Value().Kind())
	}
	return b, nil
}
