package esql

import (
	"encoding/hex"
	"strconv"
)

// dropStaleType removes the dt attribute with which an MQRFH2 property arrived, if its new value is not of that type.
// The property becomes a string. With asText, no CHARACTER counts as a number, a BOOLEAN or a BLOB.
func (m *machine) dropStaleType(n *Node, v Value, asText bool) {
	for c := n.first; c != nil && c.Type.InStartTag(); c = c.next {
		if c.Name == "dt" && c.pristine && c.IsAnnotation() {
			stale := asText && v.kind == Character || !hasPropertyType(v.Plain(), c.value.s)
			if stale && c.value.s != "string" && !v.IsNull() && v.Plain() != n.value.Plain() && family(n.domainName()) == "MQRFH2" {
				m.memory.remove(c)
			}
			return
		}
	}
}

var propertyBits = map[string]int{"i1": 8, "i2": 16, "i4": 32, "i8": 64, "int": 64, "r4": 32, "r8": 64}

// hasPropertyType reports whether text is valid for a value of dt.
func hasPropertyType(text, dt string) bool {
	var err error
	switch dt {
	case "boolean":
		return text == "0" || text == "1" || text == "true" || text == "false"
	case "bin.hex":
		_, err = hex.DecodeString(text)
	case "r4", "r8":
		_, err = strconv.ParseFloat(text, propertyBits[dt])
	case "i1", "i2", "i4", "i8", "int":
		_, err = strconv.ParseInt(text, 10, propertyBits[dt])
	}
	return err == nil
}
