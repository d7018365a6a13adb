package partnermark_test

import (
	"bytes"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth/partnermark"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

type message struct {
	md   mqi.MD
	body []byte
}

func newMessage(format, body string) message {
	md := mqi.DefaultMD()
	md.Format, md.CodedCharSetID, md.ApplIdentityData = format, 1208, "mine"
	return message{md, []byte(body)}
}

func (m message) dead() message {
	md, header := xmitq.Bury(&m.md, xmitq.DeadLetter{DestQName: "Q"}, 1208)
	return message{md, append(header, m.body...)}
}

func (m message) transmitted() message {
	md, header := xmitq.Wrap(&m.md, nil, "Q", "C", 1208)
	return message{md, append(header, m.body...)}
}

func (m message) as(format string) message {
	m.md.Format = format
	return m
}

func (m message) behindRFH2(t testing.TB) message {
	h := mqi.RFH2{Encoding: m.md.Encoding, CodedCharSetID: 1208, Format: m.md.Format, NameValueCCSID: 1208}
	header, err := h.Append(nil, mqi.NativeCoding(1208))
	if err != nil {
		t.Fatal(err)
	}
	return message{m.as(mqi.MQFMT_RF_HEADER_2).md, append(header, m.body...)}
}

var command = newMessage(mqi.MQFMT_ADMIN, "\x01\x00\x00\x00")

func TestOnlyCommandsAndTriggerMessagesAreMarked(t *testing.T) {
	text, response := newMessage(mqi.MQFMT_STRING, "MQADMIN "), newMessage(mqi.MQFMT_ADMIN, "\x02\x00\x00\x00")
	for name, c := range map[string]struct {
		message
		marks int // its own descriptor, and the enclosed ones
	}{
		"text":                    {text, 0},
		"JMS text":                {text.behindRFH2(t), 0},
		"wrapped text":            {text.behindRFH2(t).transmitted().dead(), 0},
		"response":                {response.behindRFH2(t), 0},
		"command":                 {command, 1},
		"big-endian command":      {newMessage(mqi.MQFMT_ADMIN, "\x00\x00\x00\x10"), 1},
		"trigger message":         {newMessage(mqi.MQFMT_TRIGGER, "TM  ").dead(), 1},
		"command with properties": {command.behindRFH2(t), 1},
		"transmitted twice":       {command.transmitted().dead().transmitted(), 3},
		"undeclared MQXQH":        {command.transmitted().as("").behindRFH2(t), 2},
		"MQXQH as a response":     {command.transmitted().as(mqi.MQFMT_ADMIN), 2},
		"MQXQH as a trigger":      {command.transmitted().as(mqi.MQFMT_TRIGGER), 2},
		"envelope":                {newMessage("", "QPS1"+string(text.transmitted().body)), 1},
		"transmitted envelope":    {newMessage(mqi.MQFMT_ADMIN, "QPS1").transmitted(), 2},
		"unreadable":              {command.transmitted().as(mqi.MQFMT_DEAD_LETTER_HEADER), 2},
	} {
		before := bytes.Clone(c.body)
		after := partnermark.Apply(&c.md, c.body, "A.B")
		marks := bytes.Count(after, []byte("NOMCAUSER:A.B"))
		if channel, marked := partnermark.Channel(&c.md); marked && channel == "A.B" {
			marks++
		}
		if marks != c.marks || !bytes.Equal(c.body, before) || marks < 2 && !bytes.Equal(after, before) {
			t.Errorf("%s: %d marks, want %d, in %q", name, marks, c.marks, after)
		}
	}
}

func FuzzApply(f *testing.F) {
	for _, m := range []message{command, command.behindRFH2(f), command.transmitted(), command.transmitted().dead()} {
		f.Add(m.md.Format, string(m.body))
	}
	f.Fuzz(func(t *testing.T, format, body string) {
		m := newMessage(format, body)
		after := partnermark.Apply(&m.md, m.body, "A.B")
		_, marked := partnermark.Channel(&m.md)
		if len(after) != len(body) || string(m.body) != body || !marked && string(after) != body {
			t.Errorf("%q became %q", body, after)
		}
	})
}
