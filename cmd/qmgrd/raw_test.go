package main

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// startWithScript starts QM1 in a new data directory, and runs a script on it.
func startWithScript(t *testing.T, script string, flags ...string) (data string) {
	t.Helper()
	data = t.TempDir()
	t.Cleanup(func() { testnet.KillAll(data) })
	if _, err := qmgrd(data, nil, append([]string{"start", "QM1", "--create", "--detach"}, flags...)...); err != nil {
		t.Fatal(err)
	}
	if out, err := tool("runmqsc", data, strings.NewReader(script), "QM1"); err != nil {
		t.Fatalf("%v\n%.2000s", err, out)
	}
	return data
}

func TestRawGivesTheOutputOfTheFifthRelease(t *testing.T) {
	testtier.Long(t)
	released, addr := testnet.Released(t, testnet.FifthRelease), testnet.FreeAddr(t)
	data := startWithScript(t, "DEFINE QLOCAL(Q)\nDEFINE QLOCAL(HIDING) PROPCTL(NONE)\n"+
		"DEFINE CHANNEL(C) CHLTYPE(SVRCONN) MCAUSER('mqm')\nALTER QMGR CHLAUTH(DISABLED) CONNAUTH(' ')\nREFRESH SECURITY",
		"--listen", addr)
	output := func(program, command string) string {
		cmd := exec.Command(program, append(strings.Fields(command), "--data", data)...)
		cmd.Stdin = strings.NewReader("hello\n")
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%v: %v", cmd, err)
		}
		return string(out)
	}
	current := filepath.Join(binDir, "qmgrd")
	output(current, "publish QM1 t --retain --property a=b")
	ofOneCopy := regexp.MustCompile(`"(messageId|correlationId|putDate|putTime)":"\w*"`)
	for _, transport := range []string{"", " --channel C --connect " + addr} {
		for _, form := range []string{"", " --json", " --file", " --file --json"} {
			flags := form + transport
			for _, queue := range []string{" QM1 Q", " QM1 HIDING"} {
				for _, content := range []string{"", " --property a=b", " --file --property n:int=3"} {
					output(current, "put"+queue+content)
				}
				want := output(released, "browse"+queue+flags)
				for _, command := range []string{"browse", "get"} {
					if got := output(current, command+queue+flags+" --raw"); got != want || got == "" {
						t.Errorf("%s:\ngot  %q\nwant %q", command+queue+flags, got, want)
					}
				}
			}
			command := "subscribe QM1 t --count 1 --wait 60" + flags
			got, want := output(current, command+" --raw"), output(released, command)
			if ofOneCopy.ReplaceAllString(got, "") != ofOneCopy.ReplaceAllString(want, "") {
				t.Errorf("%s:\ngot  %q\nwant %q", command, got, want)
			}
		}
	}
}
