package esql

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// constants are those that package mqi does not list.
var constants = map[string]Value{
	"MQMI_NONE": zeroBytes(24), "MQCI_NONE": zeroBytes(24), "MQGI_NONE": zeroBytes(24), "MQACT_NONE": zeroBytes(32),
	"MQMD_STRUC_ID": char("MD  "), "MQMDE_STRUC_ID": char("MDE "), "MQRFH_STRUC_ID": char("RFH "), "MQDLH_STRUC_ID": char("DLH "),
	"MQXQH_STRUC_ID": char("XQH "), "MQCIH_STRUC_ID": char("CIH "), "MQIIH_STRUC_ID": char("IIH "), "MQTM_STRUC_ID": char("TM  "),
	"MQMD_CURRENT_VERSION": Int(2), "MQENC_NATIVE": Int(546), "MQENC_WINDOWS": Int(546), "MQENC_UNIX": Int(273), "MQENC_390": Int(785),
}

const (
	folderBitStream = 1 << iota
	embeddedBitStream
	validateContent
	validateValue
	validationDetail // when and how to validate
)

// bitStreamOptions are the options of PARSE and ASBITSTREAM. Their numbers are qmgrd's own.
var bitStreamOptions = map[string]int64{
	"ROOTBITSTREAM": 0, "FOLDERBITSTREAM": folderBitStream, "EMBEDDEDBITSTREAM": embeddedBitStream,
	"VALIDATENONE": 0, "VALIDATECONTENT": validateContent, "VALIDATEVALUE": validateValue,
	"VALIDATECONTENTANDVALUE": validateContent | validateValue, "VALIDATE": validateContent | validateValue,
	"VALIDATEEXCEPTION": validationDetail, "VALIDATEEXCEPTIONLIST": validationDetail << 1, "VALIDATELOCALERROR": validationDetail << 2,
	"VALIDATEUSERTRACE": validationDetail << 3, "VALIDATECOMPLETE": validationDetail << 4, "VALIDATEIMMEDIATE": validationDetail << 5,
	"VALIDATEDEFERRED": validationDetail << 6, "VALIDATEFULLCONSTRAINTS": validationDetail << 7,
	"VALIDATEBASICCONSTRAINTS": validationDetail << 8, "VALIDATEFIXUPFULL": validationDetail << 9, "VALIDATEFIXUPNONE": 0,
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
