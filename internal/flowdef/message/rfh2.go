package message

import (
	"regexp"
	"slices"
	"strings"
	"unsafe"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/surrogates"
)

func newRFH2() header {
	h := &mqi.RFH2{NameValueCCSID: utf8CCSID}
	return header{
		format: mqi.MQFMT_RF_HEADER_2, next: link{&h.Format, &h.Encoding, &h.CodedCharSetID}, folders: &h.Folders, append: h.Append,
		parse: func(data []byte, c mqi.Coding) (rest []byte, err error) {
			*h, rest, err = mqi.ParseRFH2(data, c)
			return rest, err
		},
		fields: []field{
			{name: "Version", number: new(int32(2))},
			{name: "Format", text: &h.Format, length: 8},
			{name: "Encoding", number: &h.Encoding},
			{name: "CodedCharSetId", number: &h.CodedCharSetID},
			{name: "Flags", number: &h.Flags},
			{name: "NameValueCCSID", number: &h.NameValueCCSID},
		},
	}
}

func appendFolders(n *esql.Node, folders []string) {
	for _, text := range folders {
		data := unsafe.Slice(unsafe.StringData(text), len(text)) // a folder can be as long as a message, and is never written to
		AddFolder(n, folderName(text)).SetUnparsed(folderParser{}, data, esql.ParseOptions{CCSID: utf8CCSID})
	}
}

// maxSystemFolder is the size up to which a folder is read without being charged for.
const maxSystemFolder = 16 << 10

// folderText reads a property that the flow itself acts on. It is "" if the folder is missing or malformed.
func folderText(root *esql.Node, folder, name string) string {
	n := Find(root, "MQRFH2", folder)
	if n == nil {
		return ""
	}
	if data, _, _ := n.Source(); len(data) > maxSystemFolder || new(esql.Memory).Expand(n) != nil {
		return ""
	}
	return Text(n, name)
}

// declaredDomain is the domain that the MQRFH2 names, or "" if that is none that we parse, such as jms_text.
func declaredDomain(root *esql.Node) string {
	name := strings.ToUpper(folderText(root, "mcd", "Msd"))
	if _, ok := bodies.Domain(name); !ok {
		return ""
	}
	return name
}

// redeclare corrects the MQRFH2 of a body that was converted between XML and JSON.
func (p parts) redeclare(root *esql.Node, name string) {
	if p.body == nil || name == "BLOB" {
		return
	}
	_, o, _ := p.body.Source()
	if declared := declaredDomain(root); !o.Arrived && declared != "" && (declared == "JSON") != (name == "JSON") {
		i := slices.Index(p.headers, root.Child("MQRFH2"))
		p.headers[i] = p.headers[i].Clone()
		if mcd := p.headers[i].Child("mcd"); new(esql.Memory).Expand(mcd) == nil {
			Set(mcd, "Msd", esql.Char(strings.ToLower(name)))
		}
	}
}

func folderName(text string) string {
	_, name, _ := strings.Cut(text, "<")
	return name[:max(0, strings.IndexAny(name, " \t\r\n/>"))]
}

// Folders mark a null property with xsi:nil, under exactly that prefix and without declaring it.
const xsiNamespace = esql.SchemaInstance

// declaredNil matches only inside a tag, because a property's text may itself be XML.
var declaredNil = lazy.Regexp(`(<[^<>]*?) xmlns:\w+="` + regexp.QuoteMeta(xsiNamespace) + `"([^<>]*?) \w+:nil=`)

// folderParser reads and writes one MQRFH2 folder.
type folderParser struct{}

func (folderParser) Parse(n *esql.Node, data []byte, o esql.ParseOptions) error {
	if err := o.Memory.Reserve(int64(len(data))); err != nil {
		return err
	}
	wrapped := slices.Concat([]byte(`<w xmlns:xsi="`+xsiNamespace+`">`), data, []byte("</w>"))
	document := AddPart(esql.NewRoot(), "XMLNSC")
	xml, _ := bodies.Domain("XMLNSC")
	if err := xml.Parse(document, wrapped, o); err != nil {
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
	if data, _, ok := n.Source(); ok && folderName(unsafe.String(unsafe.SliceData(data), len(data))) == n.Name {
		return data, nil
	}
	xml, _ := bodies.Domain("XMLNSC")
	data, err := xml.Serialize(n, o)
	return escapeValues(declaredNil().ReplaceAll(data, []byte("$1$2 xsi:nil="))), err
}

// markupOrText matches a CDATA section, a tag, or the text up to the next of them.
var markupOrText = lazy.Regexp(`(?s)<!\[CDATA\[.*?]]>|<[^>]*>|[^<]+`)

// escapeValues applies mqi.EscapeSupplementary to the text of a folder's elements.
func escapeValues(folder []byte) []byte {
	if surrogates.Index(folder) < 0 {
		return folder
	}
	return markupOrText().ReplaceAllFunc(folder, func(part []byte) []byte {
		if part[0] == '<' {
			return part
		}
		return []byte(mqi.EscapeSupplementary(string(part)))
	})
}
