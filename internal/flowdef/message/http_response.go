package message

import (
	"html"
	"slices"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// On a queue, the status and the headers of an HTTP response are a folder of the MQRFH2. A tree also shows them as HTTPResponseHeader.

const (
	// StatusCodeField is the one field of HTTPResponseHeader that is an integer.
	StatusCodeField = "X-Original-HTTP-Status-Code"

	responseHeader = "HTTPResponseHeader"
	responseFolder = "qmgrd_http"
	// maxResponseFolder is more than the longest headers of a response can need. A longer folder is not read.
	maxResponseFolder = 512 << 10
)

// HTTPField is one header line.
type HTTPField struct{ Name, Value string }

// NewResponse builds a message from an HTTP response whose body has the coding of o.
func NewResponse(fields []HTTPField, domain string, body []byte, o esql.ParseOptions) (Message, error) {
	header := mqi.RFH2{Encoding: int32(o.Encoding), CodedCharSetID: int32(o.CCSID), Format: mqi.MQFMT_STRING, NameValueCCSID: utf8CCSID,
		Folders: []string{"<mcd><Msd>" + strings.ToLower(domain) + "</Msd></mcd>", encodeResponseFolder(fields)}}
	if domain == "BLOB" {
		header.Format = mqi.MQFMT_NONE
	}
	m := Message{MD: mqi.DefaultMD(), Domain: domain}
	m.MD.Version, m.MD.Format, m.MD.Encoding, m.MD.CodedCharSetID = mqi.MQMD_VERSION_2, mqi.MQFMT_RF_HEADER_2, mqi.MQENC_NATIVE, utf8CCSID
	data, err := header.Append(make([]byte, 0, 128+len(header.Folders[1])+len(body)), mqi.Coding{Encoding: m.MD.Encoding, CCSID: utf8CCSID})
	m.Data = append(data, body...)
	return m, err
}

func encodeResponseFolder(fields []HTTPField) string {
	var text strings.Builder
	text.WriteString("<" + responseFolder + ">")
	for _, f := range fields {
		text.WriteString("<Field>" + html.EscapeString(f.Name+": "+f.Value) + "</Field>")
	}
	text.WriteString("</" + responseFolder + ">")
	return text.String()
}

// storedResponse returns the text of the folder, or "".
func storedResponse(root *esql.Node) string {
	folder := Find(root, "MQRFH2", responseFolder)
	if folder == nil {
		return ""
	}
	data, _, _ := folder.Source()
	if len(data) > maxResponseFolder {
		return ""
	}
	return strings.TrimRight(string(data), " ")
}

// CutResponse removes an MQRFH2 that has only the folder of an HTTP response, and makes md describe the body.
// It returns no fields and the whole data if there is no such header.
func CutResponse(md *mqi.MD, data []byte) (fields []HTTPField, body []byte) {
	if md.Format != mqi.MQFMT_RF_HEADER_2 {
		return nil, data
	}
	h, body, err := mqi.ParseRFH2(data, mqi.Coding{Encoding: md.Encoding, CCSID: md.CodedCharSetID})
	if err != nil || len(h.Folders) != 1 || !strings.HasPrefix(h.Folders[0], "<"+responseFolder+">") {
		return nil, data
	}
	md.Format, md.Encoding, md.CodedCharSetID = h.Format, h.Encoding, h.CodedCharSetID
	return decodeResponseFolder(h.Folders[0]), body
}

func decodeResponseFolder(text string) (fields []HTTPField) {
	for rest := text; rest != ""; {
		var line string
		_, rest, _ = strings.Cut(rest, "<Field>")
		line, rest, _ = strings.Cut(rest, "</Field>")
		if name, value, found := strings.Cut(strings.ToValidUTF8(html.UnescapeString(line), "\uFFFD"), ": "); found {
			fields = append(fields, HTTPField{name, value})
		}
	}
	return fields
}

// showResponse appends HTTPResponseHeader if the message is an HTTP response, and reports whether it is.
func showResponse(root *esql.Node) bool {
	fields := decodeResponseFolder(storedResponse(root))
	if len(fields) > 0 {
		AddResponseHeader(root, fields)
	}
	return len(fields) > 0
}

// AddResponseHeader appends HTTPResponseHeader to a tree.
func AddResponseHeader(root *esql.Node, fields []HTTPField) {
	header := AddPart(root, responseHeader)
	for _, f := range fields {
		value := esql.Char(f.Value)
		if f.Name == StatusCodeField {
			if code, err := strconv.ParseInt(f.Value, 10, 64); err == nil {
				value = esql.Int(code)
			}
		}
		header.AppendValue(f.Name, value)
	}
}

// KeepResponseHeader returns a tree whose HTTPResponseHeader, if it has one, survives Serialize. That is root itself, or else a copy.
func KeepResponseHeader(root *esql.Node) *esql.Node {
	header := root.Child(responseHeader)
	if header == nil {
		return root
	}
	var fields []HTTPField
	for n := header.First(); n != nil; n = n.Next() {
		fields = append(fields, HTTPField{n.Name, n.Value().Plain()})
	}
	text := encodeResponseFolder(fields)
	if text == storedResponse(root) {
		return root
	}
	root = root.Clone()
	if root.Child("MQRFH2") == nil {
		InsertHeader(root, "MQRFH2")
	}
	for _, old := range slices.Collect(Children(root.Child("MQRFH2"), responseFolder)) {
		old.Detach()
	}
	appendFolders(root.Child("MQRFH2"), []string{text})
	return root
}

// UserProperty returns a property of the MQRFH2's usr folder, or "".
func UserProperty(root *esql.Node, name string) string { return folderText(root, "usr", name) }
