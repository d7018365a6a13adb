// Package message converts between MQ messages and ESQL message trees.
//
// A tree has Properties, MQMD, any number of MQRFH2 headers and a body. Bodies and MQRFH2 folders are parsed only when
// ESQL looks into them; otherwise they are written back byte for byte.
package message

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/esql"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

const utf8CCSID = 1208

// Message is an MQ message with the domain of its body.
type Message struct {
	MD     mqi.MD
	Data   []byte
	Domain string
}

// NewRoot returns a message tree with an empty Properties folder.
func NewRoot() *esql.Node {
	root := esql.NewRoot()
	AddPart(root, "Properties")
	return root
}

// Parse builds the tree of a message. It fails only for a malformed MQRFH2.
func Parse(m Message) (*esql.Node, error) {
	root := NewRoot()
	appendFields(AddPart(root, "MQMD"), mdFields(&m.MD))
	format, coding, data := m.MD.Format, mqi.Coding{Encoding: m.MD.Encoding, CCSID: m.MD.CodedCharSetID}, m.Data
	var err error
	for format == mqi.MQFMT_RF_HEADER_2 {
		header, rest, parseErr := mqi.ParseRFH2(data, coding)
		if parseErr != nil {
			// The caller still gets a tree, for its failure path.
			err, m.Domain = fmt.Errorf("the MQRFH2 header cannot be parsed: %w", parseErr), "BLOB"
			break
		}
		if header.CodedCharSetID <= 0 {
			header.CodedCharSetID = coding.CCSID
		}
		appendRFH2(AddPart(root, "MQRFH2"), &header)
		format, coding, data = header.Format, mqi.Coding{Encoding: header.Encoding, CCSID: header.CodedCharSetID}, rest
	}
	Reconcile(root, nil)
	options := esql.ParseOptions{Encoding: int64(coding.Encoding), CCSID: int64(coding.CCSID)}
	return root, cmp.Or(err, bodies.Body(root, m.Domain, data, options))
}

// parts are the children of a message tree by role.
type parts struct {
	properties, md, body *esql.Node
	headers              []*esql.Node
}

func split(root *esql.Node) (p parts, err error) {
	for n := root.First(); n != nil; n = n.Next() {
		switch {
		case n.Name == "Properties":
			p.properties = n
		case n.Name == "MQMD" && p.md != nil:
			err = errors.New("the message has two MQMD headers")
		case n.Name == "MQMD":
			p.md = n
		case n.Name == "MQRFH2" || n.Name == "MQRFH2C":
			p.headers = append(p.headers, n)
		case p.body != nil:
			err = fmt.Errorf("the message has both %s and %s; it can have one body, and MQMD and MQRFH2 headers", p.body.Name, n.Name)
		default:
			p.body = n
		}
	}
	return p, err
}

// Serialize turns a tree into a message. A field that the MQMD lacks comes from Properties, else it has its default.
func Serialize(root *esql.Node) (Message, error) {
	p, err := split(root)
	if err != nil {
		return Message{}, err
	}
	m := Message{MD: mqi.DefaultMD(), Domain: "BLOB"}
	if p.body != nil {
		m.Domain = cmp.Or(p.body.Domain, p.body.Name)
	} else if p.md == nil {
		return m, errors.New("the message has no serialisable body and no MQMD")
	}
	if m.Domain != "BLOB" {
		m.MD.Format = mqi.MQFMT_STRING
	}
	bodyFormat := m.MD.Format
	if err := cmp.Or(readProperties(p.properties, &m.MD), readFields(p.md, mdFields(&m.MD), nil)); err != nil {
		return m, err
	}
	m.MD.Version = mqi.MQMD_VERSION_2
	if m.MD.CodedCharSetID <= 0 {
		m.MD.CodedCharSetID = utf8CCSID
	}
	if m.MD.Format != mqi.MQFMT_RF_HEADER_2 {
		bodyFormat = m.MD.Format
	}
	headers, coding, err := serializeHeaders(p.headers, bodyFormat, mqi.Coding{Encoding: m.MD.Encoding, CCSID: m.MD.CodedCharSetID})
	if err != nil {
		return m, err
	}
	if m.Data, err = serializeBody(p.body, m.Domain, coding); err != nil {
		return m, err
	}
	if len(headers) > 0 {
		m.MD.Format, m.Data = mqi.MQFMT_RF_HEADER_2, slices.Concat(headers, m.Data)
	} else if !bytes.HasPrefix(m.Data, []byte("RFH ")) {
		m.MD.Format = bodyFormat // the MQMD may have been copied without its MQRFH2
	}
	return m, nil
}

func serializeBody(body *esql.Node, name string, coding mqi.Coding) ([]byte, error) {
	if body == nil {
		return nil, nil
	}
	parser, ok := bodies.Domain(name)
	if !ok {
		return nil, fmt.Errorf("the message has no serialisable body: map %s to XMLNSC, JSON or BLOB in a COMPUTE node", name)
	}
	if data, o, ok := body.Unparsed(); ok && (name == "BLOB" || o.CCSID == int64(coding.CCSID)) {
		return data, nil
	}
	if err := body.Expand(); err != nil {
		return nil, err
	}
	data, err := parser.Serialize(body, esql.ParseOptions{Encoding: int64(coding.Encoding), CCSID: int64(coding.CCSID)})
	if err != nil {
		return nil, fmt.Errorf("the %s body cannot be written: %w", name, err)
	}
	return data, nil
}
