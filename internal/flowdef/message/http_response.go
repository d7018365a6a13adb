package message

import (
	"slices"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// On a queue, the status and the headers of an HTTP response are message properties, so that every interface keeps them apart from the body.
// A tree also shows them as HTTPResponseHeader.

const (
	// StatusCodeField is the one field of HTTPResponseHeader that is an integer.
	StatusCodeField = "X-Original-HTTP-Status-Code"

	// ResponsePrefix begins the names of the properties of a response.
	ResponsePrefix = responseFolder + "."
	// StatusProperty repeats the status as a number, for selectors and for applications that need no headers.
	StatusProperty = ResponsePrefix + "Status"

	fieldProperty  = ResponsePrefix + "Field" // followed by the field's position
	responseHeader = "HTTPResponseHeader"
	responseFolder = "qmgrd_http"
	// maxResponseFolder is more than the longest headers of a response can need. A longer folder is not read.
	maxResponseFolder = 1 << 20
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

// encodeResponseFolder returns the text of the folder, or "" if there are no fields.
func encodeResponseFolder(fields []HTTPField) string {
	properties := make([]mqi.Property, 0, len(fields)+1)
	for i, f := range fields {
		line := strings.ToValidUTF8(f.Name+": "+f.Value, "\uFFFD")
		properties = append(properties, mqi.Property{Name: fieldProperty + strconv.Itoa(i+1), Value: mqi.PropString(line), PD: mqi.DefaultPD()})
		if f.Name != StatusCodeField {
			continue
		}
		if code, err := strconv.ParseInt(f.Value, 10, 32); err == nil {
			properties = append(properties, mqi.Property{Name: StatusProperty, Value: mqi.PropInt(mqi.MQTYPE_INT32, code), PD: mqi.DefaultPD()})
		}
	}
	return strings.Join(mqi.PropFolders(properties), "")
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

func decodeResponseFolder(text string) (fields []HTTPField) {
	if text == "" {
		return nil
	}
	properties, _ := mqi.FolderProps(text) // a malformed folder has none
	for _, p := range properties {
		if name, value, found := strings.Cut(p.Value.Text, ": "); found && strings.HasPrefix(p.Name, fieldProperty) {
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
	if text != "" {
		appendFolders(root.Child("MQRFH2"), []string{text})
	}
	return root
}

// UserProperty returns a property of the MQRFH2's usr folder, or "".
func UserProperty(root *esql.Node, name string) string { return folderText(root, "usr", name) }
