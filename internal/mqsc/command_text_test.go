package mqsc

import (
	"reflect"
	"testing"
)

func TestCommandTextParsesToTheSameCommand(t *testing.T) {
	for _, text := range []string{
		"DEFINE QLOCAL('q') DESCR('it''s; (a) +') NOSHARE DEFPSIST(YES) LIKE('x') REPLACE",
		"DEFINE CHANNEL(C) CHLTYPE(SDR) CONNAME('localhost(1)') XMITQ(X) PASSWORD('secret') NOREPLACE",
		"DELETE QLOCAL(Q) NOPURGE AUTHREC(NO)", "DELETE QLOCAL(Q) PURGE", "ALTER QMGR DEADQ(' ') FORCE",
		"DISPLAY QSTATUS(*) TYPE(QUEUE) ALL WHERE(CURDEPTH GT 0)", "DISPLAY QUEUE(A*) SHARE WHERE(DESCR LK 'a b*')",
		"DISPLAY CHSTATUS(*) SAVED", "STOP CHANNEL(C) MODE(FORCE) STATUS(INACTIVE)", "RESET CHANNEL(C) SEQNUM(5)",
		"SET AUTHREC PROFILE('a.**') OBJTYPE(QUEUE) GROUP('g') AUTHADD(GET,PUT)", "REFRESH SECURITY TYPE(SSL)",
	} {
		want, err := ParseCommand(text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		want.Text = CommandText(want)
		if got, err := ParseCommand(want.Text); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s became %s: %v", text, want.Text, err)
		}
	}
}
