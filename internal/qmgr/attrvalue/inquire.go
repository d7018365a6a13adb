// Package attrvalue converts between the canonical text of attributes and the integers and character fields of MQINQ and MQSET.
package attrvalue

import (
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// Int returns the number that a canonical value stands for. a may be nil.
func Int(a *attr.Attr, val string) int32 {
	if a != nil {
		if a.Type == attr.TFlag {
			if val == "YES" {
				return 1
			}
			return 0
		}
		for i := range a.Enum {
			if e := &a.Enum[i]; e.Word == val && e.HasNum {
				return e.Num
			}
		}
	}
	n, err := strconv.ParseInt(val, 10, 32)
	if err != nil {
		return mqi.MQIAV_NOT_APPLICABLE
	}
	return int32(n)
}

// Chars pads a value, or each item of a list, to the length of its attribute.
func Chars(a *attr.Attr, val string) string {
	if a.IsList() && val == "" {
		return ""
	}
	n := Length(a, 0)
	var b []byte
	for _, item := range strings.Split(val, attr.ListSep) {
		b = appendChars(b, item, n)
	}
	return string(b)
}

// Length returns the length of a character attribute. The selector is used only if a is nil.
func Length(a *attr.Attr, sel int32) int {
	if a != nil {
		sel = a.ID
	}
	switch sel {
	case mqi.MQCA_CREATION_DATE, mqi.MQCA_ALTERATION_DATE:
		return mqi.MQ_DATE_LENGTH
	case mqi.MQCA_CREATION_TIME, mqi.MQCA_ALTERATION_TIME:
		return mqi.MQ_TIME_LENGTH
	}
	if a != nil && a.MaxLen > 0 {
		return a.MaxLen
	}
	return mqi.MQ_OBJECT_NAME_LENGTH
}

// appendChars appends a character field, padded with blanks or cut to n bytes.
func appendChars(b []byte, s string, n int) []byte {
	s = mqi.Cut(s, n)
	b = append(b, s...)
	for i := len(s); i < n; i++ {
		b = append(b, ' ')
	}
	return b
}
