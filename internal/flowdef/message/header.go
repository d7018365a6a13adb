package message

import (
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// header is an MQ header that describes what follows it.
type header struct {
	format  string
	fields  []field
	next    link
	folders *[]string // nil if the header has none
	parse   func([]byte, mqi.Coding) (rest []byte, err error)
	append  func([]byte, mqi.Coding) ([]byte, error)
}

// link points to the fields that describe the next header or the body.
type link struct {
	format          *string
	encoding, ccsid *int32
}

var headerNames = map[string]string{mqi.MQFMT_RF_HEADER_2: "MQRFH2", mqi.MQFMT_DEAD_LETTER_HEADER: "MQDLH"}

func isHeader(name string) bool { return name == "MQRFH2" || name == "MQRFH2C" || name == "MQDLH" }

func newHeader(name string) header {
	if name != "MQDLH" {
		return newRFH2()
	}
	h := &mqi.DLH{}
	return header{
		format: mqi.MQFMT_DEAD_LETTER_HEADER, next: link{&h.Format, &h.Encoding, &h.CodedCharSetID}, append: h.Append,
		parse: func(data []byte, c mqi.Coding) (rest []byte, err error) {
			*h, rest, err = mqi.ParseDLH(data, c)
			return rest, err
		},
		fields: []field{
			{name: "Format", text: &h.Format, length: 8},
			{name: "Version", number: new(int32(1))},
			{name: "Encoding", number: &h.Encoding},
			{name: "CodedCharSetId", number: &h.CodedCharSetID},
			{name: "Reason", number: &h.Reason},
			{name: "DestQName", text: &h.DestQName, length: 48},
			{name: "DestQMgrName", text: &h.DestQMgrName, length: 48},
			{name: "PutApplType", number: &h.PutApplType},
			{name: "PutApplName", text: &h.PutApplName, length: 28},
			{name: "PutDate", text: &h.PutDate, length: 8},
			{name: "PutTime", text: &h.PutTime, length: 8},
		},
	}
}

// follow turns the description of a header into that of what follows it.
func (l link) follow(o esql.ParseOptions) esql.ParseOptions {
	if *l.ccsid <= 0 {
		*l.ccsid = codingOf(o).CCSID
	}
	o.Format, o.Encoding, o.CCSID = *l.format, int64(*l.encoding), int64(*l.ccsid)
	return o
}

const (
	maxHeaders = 16 // any more stay in the body
	maxFolders = 1000
)

// read builds the tree of a header. It returns what follows, and its description.
func (h header) read(n *esql.Node, data []byte, o esql.ParseOptions) ([]byte, esql.ParseOptions, error) {
	rest, err := h.parse(data, codingOf(o))
	if err == nil && h.folders != nil && len(*h.folders) > maxFolders {
		err = fmt.Errorf("it has more than %d folders", maxFolders)
	}
	if err != nil {
		return data, o, err
	}
	next := h.next.follow(o)
	appendFields(n, h.fields)
	if h.folders != nil {
		appendFolders(n, *h.folders)
	}
	n.SetSource(data[:len(data)-len(rest)], o)
	return rest, next, nil
}

// writeHeaders writes each header of a chain, the first in the coding of o. It returns the coding of the body.
func writeHeaders(nodes []*esql.Node, body content, o esql.ParseOptions) (written [][]byte, _ esql.ParseOptions, err error) {
	for i, n := range nodes {
		h := newHeader(n.Name)
		*h.next.encoding, *h.next.format = codingOf(o).Encoding, body.format
		folders, err := h.readTree(n, o)
		if err != nil {
			return nil, o, err
		}
		stated := *h.next.format
		if *h.next.format = body.formatFor(stated); i < len(nodes)-1 {
			*h.next.format = newHeader(nodes[i+1].Name).format
		}
		next := h.next.follow(o)
		data, was, unchanged := n.Source()
		if !unchanged || was.Format != h.format || codingOf(was) != codingOf(o) || stated != next.Format {
			if data, err = h.write(folders, o); err != nil {
				return nil, o, err
			}
		}
		written, o = append(written, data), next
	}
	return written, o, nil
}

// readTree copies the fields of a header's tree, and returns its folders.
func (h header) readTree(n *esql.Node, o esql.ParseOptions) (folders []*esql.Node, err error) {
	if h.folders == nil {
		return nil, readFields(n, h.fields, o, nil)
	}
	err = readFields(n, h.fields, o, func(folder *esql.Node) error {
		folders = append(folders, folder)
		return nil
	})
	return folders, err
}

func (h header) write(folders []*esql.Node, o esql.ParseOptions) ([]byte, error) {
	for _, folder := range folders {
		text, err := folderParser{}.Serialize(folder, esql.ParseOptions{CCSID: utf8CCSID, Memory: o.Memory})
		if err == nil {
			err = o.Memory.Reserve(3 * int64(len(text))) // as a string, in the header and in the message
		}
		if err != nil {
			return nil, fmt.Errorf("field MQRFH2.%s: %w", folder.Name, err)
		}
		*h.folders = append(*h.folders, string(text))
	}
	return h.append(nil, codingOf(o))
}

// join concatenates the parts of a message. If they still lie side by side, as they arrived, nothing is copied.
func join(parts [][]byte) []byte {
	var whole []byte
	for _, part := range parts {
		switch end := len(whole) + len(part); {
		case len(whole) == 0:
			whole = part
		case len(part) == 0:
		case end <= cap(whole) && &whole[:end][len(whole)] == &part[0]:
			whole = whole[:end]
		default:
			return slices.Concat(parts...)
		}
	}
	return whole
}

// headerParser serves PARSE and ASBITSTREAM.
type headerParser string

func (name headerParser) Parse(n *esql.Node, data []byte, o esql.ParseOptions) error {
	_, _, err := newHeader(string(name)).read(n, data, o)
	return err
}

func (name headerParser) Serialize(n *esql.Node, o esql.ParseOptions) ([]byte, error) {
	if n.Domain() == "" {
		return folderParser{}.Serialize(n, o)
	}
	n = n.Clone()
	n.Name = string(name)
	written, _, err := writeHeaders([]*esql.Node{n}, content{format: Text(n, "Format")}, o)
	return join(written), err
}
