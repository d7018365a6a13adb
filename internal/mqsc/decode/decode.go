// Package decode explains the headers and the PCF data of a message by name.
package decode

import (
	"encoding/hex"
	"fmt"
	"reflect"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// maxHeaders limits a chain of headers. What follows is shown as data.
const maxHeaders = 32

// Field is a named value: a string, an int64, a Constant, a list of strings or numbers, or Fields.
type Field struct {
	Name  string
	Value any
}

// Fields is a structure. A name can repeat.
type Fields []Field

// Constant is a number that has a name.
type Constant struct {
	Name  string `json:"name"`
	Value int32  `json:"value"`
}

// Message returns a field for each header of a message, and for its data. What cannot be parsed is returned as data, after
// an Error field.
func Message(format string, c mqi.Coding, body []byte) (parts Fields) {
	format = strings.TrimSpace(format)
	for range maxHeaders {
		p, known, err := parse(format, c, body)
		if err != nil {
			parts = append(parts, Field{"Error", fmt.Sprintf("the data is not valid for format %s: %v", format, err)})
		}
		if err != nil || !known {
			break
		}
		parts = append(parts, p.Field)
		if p.coding.CCSID <= 0 { // inherited
			p.coding.CCSID = c.CCSID
		}
		if format, c, body = strings.TrimSpace(p.format), p.coding, p.rest; format == "" && len(body) == 0 {
			return parts
		}
	}
	return append(parts, data(format, c, body))
}

// part is a parsed structure, and the description of what follows it.
type part struct {
	Field
	format string
	coding mqi.Coding
	rest   []byte
}

func parse(format string, c mqi.Coding, b []byte) (_ part, known bool, _ error) {
	header := func(name string, h any, format string, encoding, ccsid int32, rest []byte, err error) (part, bool, error) {
		return part{Field{name, structure(h)}, format, mqi.Coding{Encoding: encoding, CCSID: ccsid}, rest}, true, err
	}
	switch format {
	case "MQDEAD":
		h, rest, err := mqi.ParseDLH(b, c)
		return header("DeadLetterHeader", h, h.Format, h.Encoding, h.CodedCharSetID, rest, err)
	case "MQXMIT":
		h, rest, err := mqi.ParseXQH(b, c)
		return header("TransmissionHeader", h, h.MD.Format, h.MD.Encoding, h.MD.CodedCharSetID, rest, err)
	case "MQHMDE":
		h, rest, err := mqi.ParseMDE(b, c)
		return header("DescriptorExtension", h, h.Format, h.Encoding, h.CodedCharSetID, rest, err)
	case "MQHRF":
		h, rest, err := mqi.ParseRFH(b, c)
		return header("RFH", h, h.Format, h.Encoding, h.CodedCharSetID, rest, err)
	case "MQHRF2":
		h, rest, err := mqi.ParseRFH2(b, c)
		return header("RFH2", h, h.Format, h.Encoding, h.CodedCharSetID, rest, err)
	case "MQHEPCF":
		h, rest, err := mqi.ParseEPH(b, c)
		return part{Field{"EmbeddedPCF", pcf(&h.Msg)}, h.Format, mqi.Coding{Encoding: h.Encoding, CCSID: h.CodedCharSetID}, rest}, true, err
	case "MQTRIG":
		h, rest, err := mqi.ParseTM(b, c)
		return header("TriggerMessage", h, "", c.Encoding, c.CCSID, rest, err)
	case "MQEVENT", "MQADMIN", "MQPCF":
		m, rest, err := mqi.ParseCF(b, c)
		return part{Field{"PCF", pcf(&m)}, "", c, rest}, true, err
	}
	return part{}, false, nil
}

// headerConstants gives the prefix of the names for the values of a header's field.
var headerConstants = map[string]string{"PutApplType": "MQAT", "ApplType": "MQAT", "MsgType": "MQMT", "Persistence": "MQPER"}

// structure lists the fields of a header, whose Go names are those of the MQI.
func structure(h any) (fields Fields) {
	v := reflect.ValueOf(h)
	for i := range v.NumField() {
		f, field := v.Type().Field(i), v.Field(i)
		var value any
		switch {
		case !f.IsExported():
			continue
		case f.Name == "Reason" || f.Name == "Feedback":
			value = reason(int32(field.Int()))
		case field.CanInt():
			value = number(field.Int(), headerConstants[f.Name])
		case field.Kind() == reflect.String:
			value = trim(field.String())
		case field.Kind() == reflect.Struct:
			value = structure(field.Interface())
		case f.Name == "Folders":
			value = folders(field.Interface().([]string))
		default: // an identifier
			value = fmt.Sprintf("%X", field.Interface())
		}
		fields = append(fields, Field{f.Name, value})
	}
	return fields
}

// folders lists the properties of an MQRFH2. A folder that holds none is shown as it is.
func folders(list []string) (fields Fields) {
	for _, text := range list {
		props, err := mqi.FolderProps(text)
		if err != nil || len(props) == 0 {
			fields = append(fields, Field{"Folder", text})
			continue
		}
		for _, p := range props {
			value, _ := p.Value.Convert(mqi.MQTYPE_STRING)
			if p.Value.Type == mqi.MQTYPE_BYTE_STRING {
				value.Text = fmt.Sprintf("%X", p.Value.Bytes)
			}
			fields = append(fields, Field{p.Name, value.Text})
		}
	}
	return fields
}

func data(format string, c mqi.Coding, body []byte) Field {
	if charset, ok := mqi.LookupCharset(c.CCSID, c.Encoding); ok && format == "MQSTR" {
		if text, ok := charset.Decode(body); ok {
			return Field{"Text", text}
		}
	}
	return Field{"Hex", strings.ToUpper(hex.EncodeToString(body))}
}

func trim(s string) string { return strings.TrimRight(s, " \x00") }

// reason names a reason code or a feedback code, which share the Reason field of a dead letter.
func reason(v int32) Constant { return Constant{mqi.RC(v).Name(), v} }

// number returns a Constant if the value has a name with the prefix.
func number(v int64, prefix string) any {
	if name, ok := named(int32(v), prefix); ok && prefix != "" {
		return Constant{name, int32(v)}
	}
	return v
}

func named(v int32, prefixes ...string) (string, bool) {
	for _, prefix := range prefixes {
		if name, ok := ownNames()[nameKey{prefix, v}]; ok {
			return name, true
		}
		if name := mqi.Name(prefix, v); name != fmt.Sprintf("%s_%d", prefix, v) {
			return name, true
		}
	}
	return "", false
}
