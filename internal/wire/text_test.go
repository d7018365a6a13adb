package wire

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestFieldsInEveryCodePageOfMessages(t *testing.T) {
	for _, ccsid := range mqi.CodePages() {
		text, ok := NewText(uint16(ccsid), nil)
		if got := text.field(text.AppendField(nil, "APP.REPLY/1_%", 48)); !ok || got != "APP.REPLY/1_%" {
			t.Errorf("CCSID %d: known %v, %q", ccsid, ok, got)
		}
	}
	for _, x := range []struct {
		ccsid    uint16
		in, want string
	}{
		{1381, "中文名", "中文"}, {943, "日本語", "日本"}, {949, "한국어", "한국"}, {1251, "Привет", "Приве"}, {819, "a中", "a?"}, {500, "a中", "a?"},
	} {
		text, _ := NewText(x.ccsid, nil)
		if field := text.AppendField(nil, x.in, 5); len(field) != 5 || text.field(field) != x.want {
			t.Errorf("CCSID %d: %q became %x, %q", x.ccsid, x.in, field, text.field(field))
		}
	}
}

func TestStatusStructureOfVersion2(t *testing.T) {
	text, _ := NewText(1208, nil)
	c := Codec{Order: Little, Text: text}
	want := Stat{STS: mqi.STS{Version: 2, ObjectName: "Q", ObjectString: "a/b", SubName: "S", OpenOptions: 16, SubOptions: 2}}
	_, got, err := Decode(MQSTAT, Encode(nil, MQSTAT, API{}, &want, c, 0), c)
	if err != nil || *got.(*Stat) != want {
		t.Errorf("%+v, %v", got, err)
	}
}
