package console

import (
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

func descriptor(format string, ccsid int32) mqi.MD {
	md := mqi.DefaultMD()
	md.Format, md.CodedCharSetID = format, ccsid
	return md
}

// deadLetter is a text with properties that was dead-lettered from a transmission queue.
func deadLetter(t testing.TB) (mqi.MD, []byte) {
	md := descriptor(mqi.MQFMT_STRING, 1208)
	data, err := mqi.JoinProps(&md, []byte("Grüße"), []mqi.Property{
		{Name: "note", Value: mqi.PropString("a<b"), PD: mqi.DefaultPD()},
		{Name: "count", Value: mqi.PropValue{Type: mqi.MQTYPE_INT32, Int: 7}, PD: mqi.DefaultPD()}})
	if err != nil {
		t.Fatal(err)
	}
	md, xqh := xmitq.Wrap(&md, nil, "ORDERS", "QM2", 1208)
	md, dlh := xmitq.Bury(&md, xmitq.DeadLetter{Reason: mqi.MQFB_XMIT_Q_MSG_ERROR, DestQName: "QM2", DestQMgrName: "QM1"}, 1208)
	return md, slices.Concat(dlh, xqh, data)
}

func TestDecodeFollowsTheHeaderChain(t *testing.T) {
	md, data := deadLetter(t)
	m := Decode(md, mqi.Token{}, data, len(data))
	if m.Body != "Grüße" || m.Reason != "271 MQFB_XMIT_Q_MSG_ERROR" || m.Destination != "QM2 at QM1" || len(m.Headers) != 4 {
		t.Fatalf("%+v", m)
	}
	for want, header := range map[Field]int{{"RemoteQName", "ORDERS"}: 2, {"note", "a<b"}: 3, {"count", "7"}: 3} {
		if !slices.Contains(m.Headers[header].Fields, want) {
			t.Errorf("%v lacks %v", m.Headers[header], want)
		}
	}
}

func TestDecodeShowsTextOrADump(t *testing.T) {
	for name, c := range map[string]struct {
		md         mqi.MD
		data, want string
		missing    int
	}{
		"EBCDIC":              {descriptor("MQSTR", 500), "\xc8\x89", "Hi", 0},
		"cut in a character":  {descriptor("MQSTR", 1208), "ab\xe2\x82", "ab", 1},
		"invalid UTF-8":       {descriptor("MQSTR", 1208), "ab\xe2\x82", "00000000  61 62 e2 82", 0},
		"text without format": {descriptor("", 1208), "{}\n", "{}\n", 0},
		"binary":              {descriptor("", 819), "\x00\x01", "00000000  00 01", 0},
		"damaged header":      {descriptor("MQDEAD", 1208), "DLH \x01", "00000000  44 4c 48 20 01", 0},
	} {
		m := Decode(c.md, mqi.Token{}, []byte(c.data), len(c.data)+c.missing)
		if !strings.HasPrefix(m.Body, c.want) || m.Truncated != (c.missing > 0) || m.Reason != "" {
			t.Errorf("%s: %+v", name, m)
		}
	}
}

func FuzzDecode(f *testing.F) {
	md, data := deadLetter(f)
	f.Add(md.Format, md.CodedCharSetID, data)
	f.Fuzz(func(t *testing.T, format string, ccsid int32, data []byte) {
		if m := Decode(descriptor(format, ccsid), mqi.Token{}, data, len(data)+1); len(m.Headers) > 1+maxHeaders {
			t.Fatalf("%d headers", len(m.Headers))
		}
	})
}
