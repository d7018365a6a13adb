package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestHistoryStoresWhatRan(t *testing.T) {
	const (
		up, search, erase, interrupt = "\x1b[A", "\x12", "\x15", "\x03"
		define, ping                 = "DEFINE AUTHINFO(L) AUTHTYPE(IDPWLDAP)", "PING QMGR"
	)
	for name, edit := range map[string]string{"discarded": erase + "CLEAR QLOCAL(W)" + interrupt, "password": " LDAPPWD('hush')\r"} {
		s := startShell(t, nil, nil)
		for _, keys := range []string{ping + "\r", define + "\r", up + edit, search + "PING\r", search + "IDPW\r"} {
			s.send(keys)
			s.expect(enablePasteMarks)
		}
		history, err := os.ReadFile(filepath.Join(s.dir, "runmqsc", "history"))
		if want := strings.Repeat(ping+"\n"+define+"\n", 2); string(history) != want {
			t.Errorf("%s: %q, %v", name, history, err)
		}
	}
}
