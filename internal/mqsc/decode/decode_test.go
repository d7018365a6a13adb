package decode

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

var native = mqi.NativeCoding(1208)

type appender interface {
	Append([]byte, mqi.Coding) ([]byte, error)
}

func build(t testing.TB, data string, headers ...appender) (b []byte) {
	for _, h := range headers {
		var err error
		if b, err = h.Append(b, native); err != nil {
			t.Fatal(err)
		}
	}
	return append(b, data...)
}

type example struct {
	format string
	body   []byte
	want   []string
}

func examples(t testing.TB) []example {
	md := mqi.DefaultMD()
	md.Format, md.Encoding = "MQDEAD", mqi.MQENC_NATIVE
	dead := &mqi.DLH{Reason: mqi.MQRC_Q_FULL, DestQName: "ORDERS", Format: "MQHRF2", Encoding: mqi.MQENC_NATIVE, CodedCharSetID: mqi.MQCCSI_INHERIT}
	rfh := &mqi.RFH2{Format: "MQSTR", Encoding: mqi.MQENC_NATIVE, CodedCharSetID: 1208, NameValueCCSID: 1208, Folders: []string{"<usr><color>red</color></usr>"}}
	statistics := &mqi.CFMsg{Type: mqi.MQCFT_STATISTICS, Version: 3, Command: mqi.MQCMD_STATISTICS_Q, Params: []mqi.CFParam{
		mqi.CFString(mqi.MQCA_Q_MGR_NAME, "QM1  "), mqi.CFInt(mqi.MQIACF_REASON_QUALIFIER, mqi.MQRQ_OPEN_NOT_AUTHORIZED), mqi.CFInt(99999, 1),
		mqi.CFGroup(mqi.MQGACF_Q_STATISTICS_DATA, mqi.CFInts(mqi.MQIAMO_PUTS, 1, 2), mqi.CFInt64(mqi.MQIAMO64_PUT_BYTES, 5))}}
	return []example{
		{"MQXMIT  ", build(t, "a\x1b[2J\u009b\u202e\n", &mqi.XQH{RemoteQName: "R", MD: md}, dead, rfh),
			[]string{"  RemoteQName: 'R'", "Reason: MQRC_Q_FULL (2053)", "DestQName: 'ORDERS'", "color: 'red'", `Text: 'a\x1b[2J\u009b\u202e\n'`}},
		{"MQDEAD", build(t, "\x01", &mqi.DLH{Reason: mqi.MQFB_APPL_CANNOT_BE_STARTED}), []string{"MQFB_APPL_CANNOT_BE_STARTED (265)", "Hex: '01'"}},
		{"MQDEAD", []byte("DLH"), []string{"Error: 'the data is not valid for format MQDEAD", "Hex: '444C48'"}},
		{"MQTRIG", build(t, "", &mqi.TM{QName: "Q", ApplType: mqi.MQAT_UNIX}), []string{"TriggerMessage:\n  QName: 'Q'", "ApplType: MQAT_"}},
		{"MQADMIN", build(t, "", statistics), []string{"MQCMD_STATISTICS_Q", "QueueMgrName: 'QM1'", "MQRQ_OPEN_NOT_AUTHORIZED (2)",
			"Parameter99999: 1", "QueueStatisticsData:\n      Puts: [1, 2]\n      PutBytes: 5"}},
	}
}

func TestMessagesAreExplainedByName(t *testing.T) {
	for _, e := range examples(t) {
		got := Message(e.format, native, e.body).Text()
		for _, want := range e.want {
			if !strings.Contains(got, want) {
				t.Errorf("no %q in:\n%s", want, got)
			}
		}
	}
	if got := Message("MQSTR", mqi.Coding{CCSID: 500}, []byte{0xC8, 0x89}).Text(); got != "Text: 'Hi'\n" {
		t.Errorf("EBCDIC: %s", got)
	}
}

func FuzzMessage(f *testing.F) {
	for _, e := range examples(f) {
		f.Add(e.format, native.Encoding, native.CCSID, e.body)
	}
	f.Fuzz(func(t *testing.T, format string, encoding, ccsid int32, body []byte) {
		fields := Message(format, mqi.Coding{Encoding: encoding, CCSID: ccsid}, body)
		encoded, err := json.Marshal(fields)
		escaped := textfile.EscapeJSON(string(encoded))
		if err != nil || !json.Valid([]byte(escaped)) {
			t.Fatalf("%v: %s", err, escaped)
		}
		out := fields.Text() + escaped
		if !utf8.ValidString(out) || strings.ContainsFunc(out, func(r rune) bool { return r != '\n' && !unicode.IsGraphic(r) }) {
			t.Fatalf("control characters in %q", out)
		}
	})
}
