// Package delaymsg has the form in which a message waits for its delivery time (docs/format/values.md).
package delaymsg

import (
	"encoding/binary"
	"errors"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
)

const (
	// Queue holds the messages that are not due yet.
	Queue = "SYSTEM.DDELAY.LOCAL.QUEUE"
	// Format is the format of a message there. IBM's header is not public, so this one is qmgrd's own.
	Format = "QMDELAY"
	// MaxDelay is about 1,100 years in milliseconds, so that no arithmetic with a delay overflows.
	MaxDelay = 35_000_000_000_000

	headerID      = "QDLY"
	headerVersion = 1
	fixedLength   = 4 + 4 + 4 + 8 + 4 + 4
)

var errUnreadable = errors.New("the header of a delayed message is not readable")

// Header comes before the data. The descriptor is the message's own, except for its format and report options.
type Header struct {
	Due         int64 // Unix milliseconds
	Options     int32 // MQPMO_* that the delivery needs
	Report      int32 // MQRO_* of the message
	Queue, QMgr string
	Topic       string // of a publication, whose Queue and QMgr are blank
	Format      string // of the message
}

// Append encodes the header.
func (d *Header) Append(b []byte) []byte {
	be := binary.BigEndian
	at := len(b)
	b = append(b, headerID...)
	b = be.AppendUint32(b, headerVersion)
	b = be.AppendUint32(b, 0)
	b = be.AppendUint64(b, uint64(d.Due))
	b = be.AppendUint32(b, uint32(d.Options))
	b = be.AppendUint32(b, uint32(d.Report))
	for _, s := range [...]string{d.Queue, d.QMgr, d.Topic, d.Format} {
		b = be.AppendUint32(b, uint32(len(s)))
		b = append(b, s...)
	}
	be.PutUint32(b[at+8:], uint32(len(b)-at))
	return b
}

// Parse returns the header and the data after it.
func Parse(b []byte) (d Header, data []byte, err error) {
	be := binary.BigEndian
	if len(b) < fixedLength || string(b[:4]) != headerID || be.Uint32(b[4:]) != headerVersion || uint64(be.Uint32(b[8:])) > uint64(len(b)) {
		return d, nil, errUnreadable
	}
	n := int(be.Uint32(b[8:]))
	d.Due, d.Options, d.Report = int64(be.Uint64(b[12:])), int32(be.Uint32(b[20:])), int32(be.Uint32(b[24:]))
	p := b[min(fixedLength, n):n]
	for _, s := range [...]*string{&d.Queue, &d.QMgr, &d.Topic, &d.Format} {
		if len(p) < 4 || uint64(be.Uint32(p)) > uint64(len(p)-4) {
			return d, nil, errUnreadable
		}
		m := int(be.Uint32(p))
		*s, p = string(p[4:4+m]), p[4+m:]
	}
	if len(p) > 0 || d.Queue == "" && d.Topic == "" {
		return d, nil, errUnreadable
	}
	return d, b[n:], nil
}

// Unwrap returns a waiting message as it was put, and its header.
func Unwrap(h *msghead.Head, body []byte) (*msghead.Head, []byte, *Header, error) {
	d, data, err := Parse(body)
	if err != nil {
		return nil, nil, nil, err
	}
	out := *h
	out.MD.Format, out.MD.Report = d.Format, d.Report
	return &out, data, &d, nil
}

// DueTime reads the delivery time of a JMS message from its mqext folder. Dly counts from now. Dtm is by the client's clock, so it
// is used only without Dly.
func DueTime(md *mqi.MD, body []byte, now int64) (int64, error) {
	if md.Format != mqi.MQFMT_RF_HEADER_2 {
		return 0, errors.New("a delayed message has no MQRFH2 that specifies the delay")
	}
	h, _, err := mqi.ParseRFH2(body, mqi.Coding{Encoding: md.Encoding, CCSID: mqi.OrDefaultCCSID(md.CodedCharSetID)})
	if err != nil {
		return 0, err
	}
	values := map[string]int64{}
	for _, f := range h.Folders {
		if !strings.HasPrefix(f, "<mqext") {
			continue
		}
		props, err := mqi.FolderProps(f)
		if err != nil {
			return 0, err
		}
		for i := range props {
			v := &props[i].Value
			n, err := strconv.ParseInt(v.Text, 10, 64)
			if v.Type != mqi.MQTYPE_STRING {
				n, err = v.Int, nil
			}
			if err == nil {
				values[props[i].Name] = n
			}
		}
	}
	if d, ok := values["mqext.Dly"]; ok && d >= 0 {
		return now + min(d, MaxDelay), nil
	}
	if t, ok := values["mqext.Dtm"]; ok {
		return min(t, now+MaxDelay), nil
	}
	return 0, errors.New("folder mqext has no numeric Dly or Dtm")
}
