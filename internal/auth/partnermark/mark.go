// Package partnermark marks the commands and trigger messages that arrive from a partner without an identity: one whose user
// neither MCAUSER nor a CHLAUTH record chose. It also marks those that a restricted channel leaves as dead letters.
//
// The mark is in ApplIdentityData. As part of the identity context, it stays with a message on transmission and dead-letter queues, and
// passes to its reports. So the check can be made where the message takes effect, whatever names and queue managers led there.
// A publication from another queue manager has its descriptor inside an envelope, so every envelope is marked, and its reader passes
// the mark to a publication that is a command or a trigger message.
// The mark only removes authority, so forging it gains nothing.
package partnermark

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/bits"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

const (
	prefix     = "NOMCAUSER:" // followed by the channel's name
	ofReport   = "*REPORT"    // in place of a channel's name, which cannot have an asterisk
	maxHeaders = 16           // a longer chain counts as unreadable

	rfh2VersionAt = 4
	rfh2LengthAt  = 8
	rfh2FormatAt  = 20
	xqhMDAt       = 104
	xqhIdentityAt = xqhMDAt + 240
)

var xqhID, envelopeID = []byte("XQH "), []byte(xmitq.PubSubID)

// Channel returns the channel over which a marked message arrived.
func Channel(md *mqi.MD) (name string, marked bool) {
	return strings.CutPrefix(md.ApplIdentityData, prefix)
}

// Explain gives the cause and remedy of a refusal.
func Explain(channel string) string {
	if channel == ofReport {
		return "it is the data of a report or of a returned dead letter, which never acts as a command or a trigger message"
	}
	if strings.HasPrefix(channel, "*") { // see package retrymark
		return "it was put as a dead letter by a user without authority for its destination, and so never acts as a command or a trigger message"
	}
	return fmt.Sprintf("it arrived over channel %q, which has no MCAUSER, or whose user could not deliver it. To allow it, "+
		"authenticate the partner, choose that channel's user with MCAUSER or a CHLAUTH record, authorize it, and send the message again",
		channel)
}

// Set marks a descriptor.
func Set(md *mqi.MD, channel string) { md.ApplIdentityData = prefix + channel }

// Apply marks a message if it is or encloses a command or a trigger message, or if its headers are unreadable and so may hide one.
// It returns the data to deliver, and does not change body.
func Apply(md *mqi.MD, body []byte, channel string) []byte {
	if !mayInstruct(*md, body) {
		return body
	}
	Set(md, channel)
	enclosesNothing := md.Format == mqi.MQFMT_ADMIN || md.Format == mqi.MQFMT_TRIGGER || bytes.HasPrefix(body, envelopeID)
	if enclosesNothing && !bytes.HasPrefix(body, xqhID) {
		return body
	}
	return markEnclosed(body, md.ApplIdentityData)
}

// ApplyToReport is Apply for a report or a returned dead letter, whose data, destination and user the sender of the original
// message chose. A mark that names a channel stays.
func ApplyToReport(md *mqi.MD, body []byte) []byte {
	channel, marked := Channel(md)
	if !marked {
		channel = ofReport
	}
	return Apply(md, body, channel)
}

// mayInstruct looks behind the headers that a get, a sender or a dead-letter handler removes.
func mayInstruct(md mqi.MD, data []byte) bool {
	for range maxHeaders {
		var err error
		coding := mqi.Coding{Encoding: md.Encoding, CCSID: mqi.OrDefaultCCSID(md.CodedCharSetID)}
		if md.Format == mqi.MQFMT_TRIGGER || bytes.HasPrefix(data, envelopeID) {
			return true
		}
		if bytes.HasPrefix(data, xqhID) {
			md.Format = mqi.MQFMT_XMIT_Q_HEADER // not every reader of a transmission queue checks the format
		}
		switch md.Format {
		case mqi.MQFMT_ADMIN:
			return isCommand(data)
		case mqi.MQFMT_DEAD_LETTER_HEADER:
			md, _, data, err = xmitq.Exhume(&md, data)
		case mqi.MQFMT_XMIT_Q_HEADER:
			var h xmitq.Header
			h, data, err = xmitq.ParseHeader(data, md.Encoding)
			md = h.MD
		case mqi.MQFMT_MD_EXTENSION:
			var h mqi.MDE
			h, data, err = mqi.ParseMDE(data, coding)
			follow(&md, h.Format, h.Encoding, h.CodedCharSetID)
		case mqi.MQFMT_RF_HEADER_2:
			if precedesPlainData(data) {
				return false
			}
			var h mqi.RFH2
			h, data, err = mqi.ParseRFH2(data, coding)
			follow(&md, h.Format, h.Encoding, h.CodedCharSetID)
		default:
			return false
		}
		if err != nil {
			return true
		}
	}
	return true
}

func follow(md *mqi.MD, format string, encoding, ccsid int32) {
	md.Format, md.Encoding = format, encoding
	if ccsid != mqi.MQCCSI_INHERIT {
		md.CodedCharSetID = ccsid
	}
}

// precedesPlainData saves parsing the MQRFH2 of an ordinary JMS message.
func precedesPlainData(rfh2 []byte) bool {
	if len(rfh2) < mqi.MQRFH_STRUC_LENGTH_FIXED_2 {
		return false
	}
	format, end := rfh2[rfh2FormatAt:][:8], binary.LittleEndian.Uint32(rfh2[rfh2LengthAt:])
	if rfh2[rfh2VersionAt] == 0 { // big-endian
		end = bits.ReverseBytes32(end)
	}
	isPlain := string(format) == "MQSTR   " || string(format) == "        "
	return isPlain && !bytes.HasPrefix(rfh2[min(end, uint32(len(rfh2))):], xqhID)
}

// isCommand reads the type of an MQCFH in both byte orders, so that the result does not depend on the declared encoding.
func isCommand(cfh []byte) bool {
	if len(cfh) < 4 {
		return false
	}
	for _, kind := range [...]uint32{binary.LittleEndian.Uint32(cfh), binary.BigEndian.Uint32(cfh)} {
		if kind == mqi.MQCFT_COMMAND || kind == mqi.MQCFT_COMMAND_XR {
			return true
		}
	}
	return false
}

// markEnclosed marks the descriptor in each MQXQH, which becomes the message's own after a put to a transmission queue.
// It searches for them, because the headers before them may be unreadable.
func markEnclosed(body []byte, mark string) []byte {
	field := fmt.Sprintf("%-*s", mqi.MQ_APPL_IDENTITY_DATA_LENGTH, mark)
	var marked []byte
	for at := 0; ; at++ {
		next := bytes.Index(body[at:], xqhID)
		at += next
		if next < 0 || len(body)-at < mqi.MQXQH_CURRENT_LENGTH {
			break
		}
		if !bytes.HasPrefix(body[at+xqhMDAt:], []byte("MD  ")) {
			continue
		}
		if marked == nil {
			marked = bytes.Clone(body)
		}
		copy(marked[at+xqhIdentityAt:], field)
	}
	if marked == nil {
		return body
	}
	return marked
}
