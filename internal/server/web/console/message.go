package console

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/internal/auth/retrymark"
	"github.com/qmgrd/qmgrd/internal/flow/httpcall"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

const (
	maxHeaders   = 16
	previewChars = 120
	dumpedBytes  = 4096

	propertiesHeader = "Properties (MQRFH2)"
)

// Message is a decoded message.
type Message struct {
	ID      string    `json:"id"`
	Token   string    `json:"token"`
	PutTime time.Time `json:"putTime,omitzero"`
	Length  int       `json:"length"`
	// Reason is from a leading MQDLH, and Destination from the first MQDLH or MQXQH.
	Reason      string   `json:"reason,omitempty"`
	Destination string   `json:"destination,omitempty"`
	Headers     []Header `json:"headers,omitempty"`
	Binary      bool     `json:"binary"` // Body is a hexadecimal dump
	Body        string   `json:"body"`
	Truncated   bool     `json:"truncated"`

	// CarriedID is the MsgId in a leading MQXQH, by which the history knows the message.
	CarriedID string `json:"carriedId,omitempty"`

	Format string   `json:"-"` // of the MQMD
	DLH    *mqi.DLH `json:"-"` // nil unless the data begins with one
	XQH    *mqi.XQH `json:"-"` // likewise

	data        []byte        // what follows the headers
	identifiers []Identifiers // of the MQMD, and of a leading MQXQH
}

// Identifiers are those of a message descriptor.
type Identifiers struct{ MsgID, CorrelID mqi.ID }

// HasIdentifiers reports whether match accepts those of the MQMD, or those that a leading MQXQH carries.
func (m Message) HasIdentifiers(match func(Identifiers) bool) bool {
	return slices.ContainsFunc(m.identifiers, match)
}

// Header is the MQMD or a header in the message data.
type Header struct {
	Name   string  `json:"name"`
	Fields []Field `json:"fields"`
}

// Field is a name and a value.
type Field [2]string

func field(name string, value any) Field { return Field{name, fmt.Sprint(value)} }

// Decode describes a message of the given length, of which data is the beginning. A damaged header stays in the body.
func Decode(md mqi.MD, token mqi.Token, data []byte, length int) Message {
	m := Message{ID: hex.EncodeToString(md.MsgID[:]), Length: length, Format: md.Format, Truncated: len(data) < length,
		identifiers: []Identifiers{{md.MsgID, md.CorrelID}}}
	if token != (mqi.Token{}) {
		m.Token = hex.EncodeToString(token[:])
	}
	m.PutTime, _ = time.Parse("20060102150405", fmt.Sprintf("%s%.6s", md.PutDate, md.PutTime)) // zero without context
	d := m.readHeaders(&md, data)
	if m.DLH != nil && retrymark.Is(&md) {
		m.DLH.Reason = retrymark.Reason(&md, m.DLH.Reason)
		m.Reason = constant(m.DLH.Reason, "MQRC")
	}
	m.data = d.data
	d.readBody()
	return m
}

// readHeaders adds the headers to m, and returns the decoder for what follows them.
func (m *Message) readHeaders(md *mqi.MD, data []byte) *decoder {
	d := &decoder{m, md.Format, mqi.Coding{Encoding: md.Encoding, CCSID: md.CodedCharSetID}, data}
	d.add("Message descriptor (MQMD)", descriptorFields(md)...)
	for range maxHeaders {
		read := headerReaders[d.format]
		if read == nil {
			break
		}
		if err := read(d); err != nil {
			d.add("Unreadable header", field("Format", d.format), field("Error", err))
			break
		}
	}
	return d
}

// WithoutHeaders returns the part of a message's data that Decode shows as its body.
func WithoutHeaders(md *mqi.MD, data []byte) []byte { return new(Message).readHeaders(md, data).data }

// Outline is Decode for a caller that needs only Format, DLH and XQH. It costs a small part of that.
func Outline(md mqi.MD, _ mqi.Token, data []byte, length int) Message {
	m := Message{Length: length, Format: md.Format}
	switch coding := (mqi.Coding{Encoding: md.Encoding, CCSID: md.CodedCharSetID}); {
	case len(data) == 0:
	case md.Format == mqi.MQFMT_DEAD_LETTER_HEADER:
		if h, _, err := mqi.ParseDLH(data, coding); err == nil {
			h.Reason = retrymark.Reason(&md, h.Reason)
			m.DLH = &h
		}
	case md.Format == mqi.MQFMT_XMIT_Q_HEADER:
		if h, _, err := mqi.ParseXQH(data, coding); err == nil {
			m.XQH = &h
		}
	}
	return m
}

// Contains reports whether the data, a property or a dead letter's destination or reason contains a text in lower case.
func (m Message) Contains(text string) bool {
	has := func(s string) bool { return strings.Contains(strings.ToLower(s), text) }
	if has(m.Reason) || has(m.Destination) || m.Binary && has(string(m.data)) || !m.Binary && has(m.Body) {
		return true
	}
	return slices.ContainsFunc(m.Headers, func(h Header) bool {
		return h.Name == propertiesHeader && slices.ContainsFunc(h.Fields[1:], func(f Field) bool { return has(f[1]) }) // after the format
	})
}

// Preview shortens a message for a list.
func (m Message) Preview() Message {
	body := fmt.Sprintf("%.*s", previewChars, m.Body)
	m.Headers, m.data, m.Body, m.Truncated = nil, nil, body, m.Truncated || len(body) < len(m.Body)
	return m
}

func descriptorFields(md *mqi.MD) []Field {
	expiry := "unlimited"
	if md.Expiry >= 0 {
		expiry = (time.Duration(md.Expiry) * time.Second / 10).String()
	}
	fields := []Field{{"MsgId", hex.EncodeToString(md.MsgID[:])}, {"CorrelId", hex.EncodeToString(md.CorrelID[:])},
		{"MsgType", constant(md.MsgType, "MQMT")}, {"Persistence", constant(md.Persistence, "MQPER")},
		field("Priority", md.Priority), {"Expiry", expiry}, field("BackoutCount", md.BackoutCount),
		{"Format", md.Format}, field("CodedCharSetId", md.CodedCharSetID), field("Encoding", md.Encoding),
		{"ReplyToQ", destination(md.ReplyToQ, md.ReplyToQMgr)}, {"UserIdentifier", md.UserIdentifier}, {"PutApplName", md.PutApplName}}
	if md.Feedback != 0 {
		fields = append(fields, Field{"Feedback", constant(md.Feedback, "MQRC", "MQFB")})
	}
	if md.MsgFlags != 0 {
		fields = append(fields, Field{"GroupId", hex.EncodeToString(md.GroupID[:])},
			field("MsgSeqNumber", md.MsgSeqNumber), field("Offset", md.Offset), field("MsgFlags", md.MsgFlags))
	}
	return fields
}

// constant returns a number with its name in the first family that has one.
func constant(value int32, families ...string) string {
	for _, family := range families {
		if name := mqi.Name(family, value); name != fmt.Sprintf("%s_%d", family, value) {
			return fmt.Sprintf("%d %s", value, name)
		}
	}
	return fmt.Sprint(value)
}

func destination(queue, manager string) string {
	if queue == "" || manager == "" {
		return queue
	}
	return queue + " at " + manager
}

// decoder holds the data that is not decoded yet, with its format and coding.
type decoder struct {
	*Message
	format string
	coding mqi.Coding
	data   []byte
}

var headerReaders = map[string]func(*decoder) error{
	mqi.MQFMT_DEAD_LETTER_HEADER: (*decoder).readDLH,
	mqi.MQFMT_XMIT_Q_HEADER:      (*decoder).readXQH,
	mqi.MQFMT_RF_HEADER_2:        (*decoder).readRFH2,
	httpcall.RecordFormat:        (*decoder).readHTTPRequest,
}

func (d *decoder) add(name string, fields ...Field) {
	d.Headers = append(d.Headers, Header{name, fields})
}

func (d *decoder) advance(format string, encoding, ccsid int32, rest []byte) {
	d.format, d.coding.Encoding, d.data = format, encoding, rest
	if ccsid != mqi.MQCCSI_INHERIT {
		d.coding.CCSID = ccsid
	}
}

func (d *decoder) readDLH() error {
	h, rest, err := mqi.ParseDLH(d.data, d.coding)
	if err != nil {
		return err
	}
	reason := constant(h.Reason, "MQRC", "MQFB", "MQRCCF")
	if len(d.Headers) == 1 {
		d.Reason, d.DLH = reason, &h
	}
	d.Destination = cmp.Or(d.Destination, destination(h.DestQName, h.DestQMgrName))
	d.add("Dead-letter header (MQDLH)", Field{"Reason", reason}, Field{"DestQName", h.DestQName}, Field{"DestQMgrName", h.DestQMgrName},
		Field{"Format", h.Format}, Field{"PutApplName", h.PutApplName}, Field{"PutDate", h.PutDate}, Field{"PutTime", h.PutTime})
	d.advance(h.Format, h.Encoding, h.CodedCharSetID, rest)
	return nil
}

func (d *decoder) readXQH() error {
	h, rest, err := mqi.ParseXQH(d.data, d.coding)
	if err != nil {
		return err
	}
	if len(d.Headers) == 1 {
		d.XQH = &h
	}
	if d.Destination == "" {
		d.CarriedID, d.identifiers = trace.IDText(h.MD.MsgID), append(d.identifiers, Identifiers{h.MD.MsgID, h.MD.CorrelID})
	}
	d.Destination = cmp.Or(d.Destination, destination(h.RemoteQName, h.RemoteQMgrName))
	fields := []Field{{"RemoteQName", h.RemoteQName}, {"RemoteQMgrName", h.RemoteQMgrName}}
	d.add("Transmission header (MQXQH)", append(fields, descriptorFields(&h.MD)...)...)
	d.advance(h.MD.Format, h.MD.Encoding, h.MD.CodedCharSetID, rest)
	return nil
}

func (d *decoder) readRFH2() error {
	h, rest, err := mqi.ParseRFH2(d.data, d.coding)
	if err != nil {
		return err
	}
	fields := []Field{{"Format", h.Format}}
	for _, folder := range h.Folders {
		fields = append(fields, folderFields(folder)...)
	}
	d.add(propertiesHeader, fields...)
	d.advance(h.Format, h.Encoding, h.CodedCharSetID, rest)
	return nil
}

func (d *decoder) readHTTPRequest() error {
	request, err := httpcall.DecodeRecord(d.format, d.data)
	if err != nil {
		return err
	}
	var fields []Field
	for _, f := range request.Fields() {
		fields = append(fields, f)
	}
	d.add("HTTP request", fields...)
	d.advance(mqi.MQFMT_NONE, d.coding.Encoding, mqi.MQCCSI_INHERIT, request.Body)
	return nil
}

// folderFields returns the properties in a folder, or its text if it has none.
func folderFields(folder string) (fields []Field) {
	md := mqi.DefaultMD()
	md.Format, md.CodedCharSetID = mqi.MQFMT_RF_HEADER_2, 1208
	alone := mqi.RFH2{Encoding: md.Encoding, CodedCharSetID: 1208, NameValueCCSID: 1208, Folders: []string{folder}}
	data, _ := alone.Append(nil, mqi.Coding{Encoding: md.Encoding, CCSID: 1208}) // SplitProps then fails too
	props, _, err := mqi.SplitProps(&md, data, false)
	if err != nil || len(props) == 0 {
		return []Field{{"Folder", folder}}
	}
	for _, p := range props {
		text, _ := p.Value.Convert(mqi.MQTYPE_STRING) // empty for a null value
		fields = append(fields, Field{p.Name, cmp.Or(text.Text, hex.EncodeToString(p.Value.Bytes))})
	}
	return fields
}

func (d *decoder) readBody() {
	isControl := func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) }
	if charset, known := mqi.LookupCharset(d.coding.CCSID, d.coding.Encoding); known {
		text, ok := charset.Decode(d.data)
		for cut := 1; !ok && d.Truncated && cut < min(utf8.UTFMax, len(d.data)); cut++ { // the last character may be incomplete
			text, ok = charset.Decode(d.data[:len(d.data)-cut])
		}
		if ok && (d.format == mqi.MQFMT_STRING || !strings.ContainsFunc(text, isControl)) {
			d.Body = text
			return
		}
	}
	d.Binary, d.Truncated = true, d.Truncated || len(d.data) > dumpedBytes
	d.Body = hex.Dump(d.data[:min(len(d.data), dumpedBytes)])
}
