package message

import (
	"regexp"
	"strings"

	"github.com/qmgrd/qmgrd/internal/esql"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

func rfh2Fields(h *mqi.RFH2) []field {
	return []field{
		{name: "Format", text: &h.Format, length: 8},
		{name: "Encoding", number: &h.Encoding},
		{name: "CodedCharSetId", number: &h.CodedCharSetID},
		{name: "Flags", number: &h.Flags},
		{name: "NameValueCCSID", number: &h.NameValueCCSID},
	}
}

func appendRFH2(n *esql.Node, h *mqi.RFH2) {
	n.AppendValue("Version", esql.Int(2))
	appendFields(n, rfh2Fields(h))
	for _, text := range h.Folders {
		AddFolder(n, folderName(text)).SetUnparsed(folderParser{}, []byte(text), esql.ParseOptions{CCSID: utf8CCSID})
	}
}

func folderName(text string) string {
	_, name, _ := strings.Cut(text, "<")
	return name[:max(0, strings.IndexAny(name, " \t\r\n/>"))]
}

// serializeHeaders writes a chain of MQRFH2 headers, the first in the given coding. It returns the coding of the body.
func serializeHeaders(headers []*esql.Node, bodyFormat string, coding mqi.Coding) (data []byte, _ mqi.Coding, err error) {
	for i, n := range headers {
		h := mqi.RFH2{Encoding: coding.Encoding, Format: bodyFormat, NameValueCCSID: utf8CCSID}
		err = readFields(n, rfh2Fields(&h), func(folder *esql.Node) error {
			text, err := folderParser{}.Serialize(folder, esql.ParseOptions{CCSID: utf8CCSID})
			h.Folders = append(h.Folders, string(text))
			return err
		})
		if err != nil {
			return nil, coding, err
		}
		if h.CodedCharSetID <= 0 {
			h.CodedCharSetID = coding.CCSID
		}
		if i < len(headers)-1 {
			h.Format = mqi.MQFMT_RF_HEADER_2
		} else if h.Format == mqi.MQFMT_RF_HEADER_2 {
			h.Format = bodyFormat
		}
		if data, err = h.Append(data, coding); err != nil {
			return nil, coding, err
		}
		coding = mqi.Coding{Encoding: h.Encoding, CCSID: h.CodedCharSetID}
	}
	return data, coding, nil
}

// Folders mark a null property with xsi:nil, under exactly that prefix and without declaring it.
const xsiNamespace = "http://www.w3.org/2001/XMLSchema-instance"

var declaredNil = regexp.MustCompile(` xmlns:\w+="` + regexp.QuoteMeta(xsiNamespace) + `"([^<>]*?) \w+:nil=`)

// folderParser reads and writes one MQRFH2 folder.
type folderParser struct{}

func (folderParser) Parse(n *esql.Node, data []byte, o esql.ParseOptions) error {
	wrapped := `<w xmlns:xsi="` + xsiNamespace + `">` + string(data) + `</w>`
	document := AddPart(esql.NewRoot(), "XMLNSC")
	xml, _ := bodies.Domain("XMLNSC")
	if err := xml.Parse(document, []byte(wrapped), o); err != nil {
		return err
	}
	for folder := document.Last().Last(); folder != nil && folder.First() != nil; {
		child := folder.First()
		child.Detach()
		n.Append(child)
	}
	return nil
}

func (folderParser) Serialize(n *esql.Node, o esql.ParseOptions) ([]byte, error) {
	if data, _, ok := n.Unparsed(); ok && folderName(string(data)) == n.Name {
		return data, nil
	}
	xml, _ := bodies.Domain("XMLNSC")
	data, err := xml.Serialize(n, o)
	return declaredNil.ReplaceAll(data, []byte("$1 xsi:nil=")), err
}
