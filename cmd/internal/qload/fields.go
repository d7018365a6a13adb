// Package qload copies and moves messages between queues and text files in the format of dmpmqmsg.
//
// A message in a file is its descriptor, as "A CODE value" lines or one "N" line for the default, followed by its data
// as "X" (hexadecimal), "S" (string) or "T" (text line) lines. Lines that start with "*" are comments.
package qload

import (
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

const tenth = 100 * time.Millisecond

// descriptor is a message, with the fields that mq.Message represents differently in their MQMD form.
type descriptor struct {
	mq.Message
	version, expiry, priority, persistence int32
	putDate, putTime                       string
}

var persistences = []mq.Persistence{
	mqi.MQPER_NOT_PERSISTENT: mq.NonPersistent, mqi.MQPER_PERSISTENT: mq.Persistent, mqi.MQPER_PERSISTENCE_AS_Q_DEF: mq.PersistenceAsQueue,
}

func describe(m *mq.Message) descriptor {
	d := descriptor{Message: *m, version: 2, expiry: mqi.MQEI_UNLIMITED, priority: int32(m.Priority),
		persistence: int32(slices.Index(persistences, m.Persistence))}
	if m.Expiry > 0 {
		d.expiry = int32(m.Expiry / tenth)
	}
	if !m.PutTime.IsZero() {
		d.putDate, d.putTime = m.PutTime.Format("20060102"), strings.Replace(m.PutTime.Format("150405.00"), ".", "", 1)
	}
	return d
}

func (d *descriptor) message() (*mq.Message, error) {
	if d.persistence < 0 || int(d.persistence) >= len(persistences) {
		return nil, errors.New("attribute PER must be 0, 1 or 2")
	}
	if d.expiry <= 0 && d.expiry != mqi.MQEI_UNLIMITED {
		return nil, errors.New("attribute EXP must be positive or -1")
	}
	m := d.Message
	m.Priority, m.Persistence, m.Expiry = int(d.priority), persistences[d.persistence], time.Duration(max(d.expiry, 0))*tenth
	if d.putDate != "" {
		var err error
		digits := d.putTime + "00000000"
		if m.PutTime, err = time.Parse("20060102 150405.00", d.putDate+" "+digits[:6]+"."+digits[6:8]); err != nil {
			return nil, fmt.Errorf("attributes PTD %q and PTT %q are not YYYYMMDD and HHMMSSTH", d.putDate, d.putTime)
		}
	}
	return &m, nil
}

// field is one attribute line, bound to a descriptor. format is nil for codes that are only read.
type field struct {
	code   string
	format func(line []byte) []byte
	parse  func(string) error
}

func (d *descriptor) fields() []field {
	return []field{
		number("VER", &d.version), number("RPT", &d.Report), number("MST", &d.Type), number("EXP", &d.expiry),
		number("FDB", &d.Feedback), number("ENC", &d.Encoding), number("CCS", &d.CCSID), text("FMT", &d.Format, 8),
		number("PRI", &d.priority), number("PER", &d.persistence), binary("MSI", d.MsgID[:]), binary("COI", d.CorrelID[:]),
		number("BOC", &d.BackoutCount), text("RTQ", &d.ReplyTo, 48), text("RTM", &d.ReplyToQMgr, 48), text("USR", &d.User, 12),
		binary("ACC", d.AccountingToken[:]), hexText("AIX", &d.ApplIdentity, 32), number("PAT", &d.ApplType),
		text("PAN", &d.Appl, 28), text("PTD", &d.putDate, 8), text("PTT", &d.putTime, 8), hexText("AOX", &d.ApplOrigin, 4),
		binary("GRP", d.GroupID[:]), number("MSQ", &d.Seq), number("OFF", &d.Offset), number("MSF", &d.Flags),
		number("ORL", &d.OriginalLength),
		{code: "AID", parse: text("", &d.ApplIdentity, 32).parse}, {code: "AOD", parse: text("", &d.ApplOrigin, 4).parse},
	}
}

func number(code string, value *int32) field {
	return field{code, func(line []byte) []byte { return strconv.AppendInt(line, int64(*value), 10) }, func(s string) error {
		n, err := strconv.ParseInt(strings.TrimSpace(s), 10, 32)
		if err != nil {
			return fmt.Errorf("%.40q is not a 32-bit number", s)
		}
		*value = int32(n)
		return nil
	}}
}

func text(code string, value *string, width int) field {
	mask := func(r rune) rune {
		if unicode.IsControl(r) { // it could end the line
			return '?'
		}
		return r
	}
	return field{code, func(line []byte) []byte { return append(line, pad(strings.Map(mask, *value), width)...) }, func(s string) error {
		*value = strings.TrimRightFunc(trimPadding(s), unicode.IsSpace)
		if utf8.RuneCountInString(*value) > width {
			return fmt.Errorf("the value is longer than %d characters", width)
		}
		return nil
	}}
}

func pad(s string, width int) string { return s + strings.Repeat(" ", max(0, width-len(s))) }

func trimPadding[T string | []byte](s T) T {
	for len(s) > 0 && (s[len(s)-1] == ' ' || s[len(s)-1] == 0) {
		s = s[:len(s)-1]
	}
	return s
}

// appendHex writes upper-case digits.
func appendHex(line, data []byte) []byte {
	const digits = "0123456789ABCDEF"
	for _, b := range data {
		line = append(line, digits[b>>4], digits[b&15])
	}
	return line
}

func binary(code string, value []byte) field {
	return field{code, func(line []byte) []byte { return appendHex(line, value) }, func(s string) error { return decodeHex(value, s) }}
}

func hexText(code string, value *string, width int) field {
	raw := make([]byte, width)
	return field{code, func(line []byte) []byte { return appendHex(line, []byte(pad(*value, width)[:width])) }, func(s string) error {
		clear(raw)
		err := decodeHex(raw, s)
		*value = string(trimPadding(raw))
		return err
	}}
}

func decodeHex(dst []byte, digits string) error {
	raw, err := hex.AppendDecode(dst[:0:len(dst)], []byte(strings.TrimSpace(digits)))
	if err != nil || len(raw) > len(dst) {
		return fmt.Errorf("expected up to %d pairs of hexadecimal digits", len(dst))
	}
	return nil
}
