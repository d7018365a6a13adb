package mqi

import (
	"bytes"
	"regexp"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/mqi/surrogates"
)

// An MQRFH2 folder may not have four-byte UTF-8. IBM's JMS client takes a message with it for a poison message.

// EscapeSupplementary writes each character above U+FFFF as a character reference, as IBM's JMS client does.
func EscapeSupplementary(text string) string {
	return surrogates.Replace(text, func(dst []byte, r rune) []byte {
		return append(strconv.AppendInt(append(dst, "&#x"...), int64(r), 16), ';')
	})
}

// FoldersForJMS rewrites the MQRFH2 headers at the start of a message, so that IBM's JMS client can read them. It returns data
// itself if they need no change, or are not well formed.
func FoldersForJMS(md *MD, data []byte) []byte {
	return foldersForJMS(md.Format, Coding{Encoding: md.Encoding, CCSID: md.CodedCharSetID}, data, 0)
}

func foldersForJMS(format string, c Coding, data []byte, depth int) []byte {
	const lengthAt, formatAt = 8, 20
	if format != MQFMT_RF_HEADER_2 || depth == maxHeaders || len(data) < MQRFH_STRUC_LENGTH_FIXED_2 || c.order() == nil {
		return data
	}
	header := data[:min(uint64(c.order().Uint32(data[lengthAt:])), uint64(len(data)))]
	isLast := string(data[formatAt:][:len(MQFMT_RF_HEADER_2)]) != MQFMT_RF_HEADER_2
	if isLast && surrogates.Index(header) < 0 && !bytes.Contains(header, []byte("&#x")) { // the usual case, which needs no parsing
		return data
	}
	h, rest, err := ParseRFH2(data, c)
	if err != nil {
		return data
	}
	encoding, ccsid := next(h.Encoding, h.CodedCharSetID, c.Encoding, c.CCSID)
	newRest := foldersForJMS(h.Format, Coding{Encoding: encoding, CCSID: ccsid}, rest, depth+1)
	changed := !same(newRest, rest)
	for i := 0; i < len(h.Folders) && h.NameValueCCSID == DefaultCCSID; i++ {
		folder := folderForJMS(h.Folders[i])
		h.Folders[i], changed = folder, changed || folder != h.Folders[i]
	}
	if !changed {
		return data
	}
	out, err := h.Append(nil, c)
	if err != nil {
		return data
	}
	return append(out, newRest...)
}

// supplementaryReference matches what EscapeSupplementary writes.
var supplementaryReference = regexp.MustCompile(`&#x[0-9a-f]{5,6};`)

// folderForJMS gives the folder mqps surrogates, because JMS takes the topic string from it without resolving references.
// In the other folders, a reference in a property's name stays a part of that name.
func folderForJMS(folder string) string {
	if name, _ := folderHead(folder); name != "mqps" {
		return EscapeSupplementary(folder)
	}
	return surrogates.Split(supplementaryReference.ReplaceAllStringFunc(folder, func(reference string) string {
		if r, ok := entity(reference[1 : len(reference)-1]); ok && r > 0xFFFF {
			return string(r)
		}
		return reference
	}))
}
