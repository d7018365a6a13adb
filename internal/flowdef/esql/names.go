package esql

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// constants are those that package mqi does not list, and the options of PARSE and ASBITSTREAM.
var constants = map[string]Value{
	"MQMI_NONE": zeroBytes(24), "MQCI_NONE": zeroBytes(24), "MQGI_NONE": zeroBytes(24), "MQACT_NONE": zeroBytes(32),
	"MQMD_STRUC_ID": char("MD  "), "MQMDE_STRUC_ID": char("MDE "), "MQRFH_STRUC_ID": char("RFH "), "MQDLH_STRUC_ID": char("DLH "),
	"MQXQH_STRUC_ID": char("XQH "), "MQCIH_STRUC_ID": char("CIH "), "MQIIH_STRUC_ID": char("IIH "), "MQTM_STRUC_ID": char("TM  "),
	"MQMD_CURRENT_VERSION": Int(2), "MQENC_NATIVE": Int(546), "MQENC_WINDOWS": Int(546), "MQENC_UNIX": Int(273), "MQENC_390": Int(785),
	"ROOTBITSTREAM": Int(0), "FOLDERBITSTREAM": Int(1), "VALIDATENONE": Int(0),
}

func zeroBytes(n int) Value { return Bytes(make([]byte, n)) }

// Constant returns the value of an MQ constant.
func Constant(word string) (Value, bool) {
	if v, ok := constants[word]; ok || !strings.HasPrefix(word, "MQ") {
		return v, ok
	}
	text, ok := mqi.ConstantText(word)
	if !ok {
		return Value{}, false
	}
	if v, ok := parseNumber(text); ok {
		return v, true
	}
	text = strings.Trim(text, `"'`)
	if strings.HasPrefix(word, "MQFMT_") {
		text = (text + "        ")[:8]
	}
	return char(text), true
}
