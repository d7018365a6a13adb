package messaging

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/proptext"
)

// What ParseAssignments accepts comes back from a message.
func FuzzParseAssignments(f *testing.F) {
	for _, seed := range []string{"a=b", "n:int=3", "f:float=1e3", "JMSType=x", "a=", "a= <&>\"\r\n\t ", "a=\x01", "=", "a:=1", "a.b=1", "é=ü", "$a=1"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, assignment string) {
		props, err := proptext.ParseAssignments([]string{assignment})
		if err != nil {
			return
		}
		md := mqi.MD{Format: formatString, Encoding: mqi.MQENC_NATIVE, CodedCharSetID: 1208}
		data, err := proptext.Join(&md, []byte("body"), props)
		if err != nil {
			t.Fatal(err)
		}
		got, body, err := mqi.SplitProps(&md, data, true)
		if err != nil || len(got) != 2 || string(body) != "body" {
			t.Fatalf("%v, %q, %v", got, body, err)
		}
		if p, want := got[1], props[0]; p.Name != want.Name || formatPropertyValue(p.Value) != formatPropertyValue(want.Value) {
			t.Errorf("got %+v, want %+v", p, want)
		}
	})
}

func FuzzPropertyHeader(f *testing.F) {
	f.Add("a;\"x\\\"\r\n\";string, b;1.5;double,c;true;boolean")
	f.Fuzz(func(t *testing.T, header string) {
		props, err := parseProperties([]string{header})
		if err != nil {
			return
		}
		out := formatProperties(props)
		if again, err := parseProperties(out); err != nil || len(again) != len(props) || !isHeaderText(strings.Join(out, "")) {
			t.Fatalf("%q became %q: %v", header, out, err)
		}
	})
}
