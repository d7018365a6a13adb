package mqsc

import (
	"fmt"
	"strings"
	"testing"
)

func TestScriptsAsEditorsSaveThem(t *testing.T) {
	numbered := fmt.Sprintf("%-72s00000100\n%-72s00000200\n", "DEFINE QLOCAL(A) +", "MAXDEPTH(10)")
	const accepted = "One MQSC command read.\nNo commands have a syntax error."
	for script, want := range map[string]string{
		"* it's a shop\rDEFINE QLOCAL(A)\r":                          "line 1, column 1: a line ends with a carriage return alone",
		"DIS QMGR; * it's\rDEFINE QLOCAL(A) DESCR('a')":              "carriage return alone",
		"DEFINE QLOCAL(A) +\r\n DESCR('a\rb')\r\n":                   accepted,
		"D\x00I\x00S\x00 \x00Q\x00M\x00G\x00R\x00\r\x00\n\x00":       "iconv",
		"DEFINE QLOCAL(A)\r\n\x1a":                                   "line 2, column 1: the text has a Ctrl-Z",
		"\ufeff* one\n\ufeffDEFINE QLOCAL(A)\n":                      accepted,
		"DEFINE\u00a0QLOCAL(A) +\u00a0\n\u00a0\u00a0MAXDEPTH(10)\n":  accepted,
		"\xff\xfeD\x00I\x00S\x00 \x00Q\x00M\x00G\x00R\x00":           accepted,
		"* \xcf\xf0\xe8\xe2\xe5\xf2\nDEFINE QLOCAL(A) DESCR('Jo’s')": accepted,
		"SET POLICY(A) SIGNALG(SHA256) SIGNER('CN=a') ACTION(ADD)":   accepted,
		"REFRESH QMGR TYPE(CONFIGEV) OBJECT(AUTHREC)":                accepted,
		"DEFINE QLOCAL(A) DESCR('caf\xe9')":                          "iconv -f WINDOWS-1252 -t UTF-8",
		"\nDEFINE QLOCAL(A) DESCR('\xcf\xf0\xe8\xe2\xe5\xf2')":       "line 2, column 1: the text is not UTF-8",
		"DEFINE TOPIC(A) TOPICSTR(‘a’)":                              "line 1, column 26: typographic quote ‘",
		"DEFINE TOPIC(A) TOPICSTR(\x93a\x94)":                        "not UTF-8",
		"DEFINE TOPIC(A) TOPICSTR('a’)":                              "typographic quote ’",
		`DEFINE QLOCAL(A) DESCR("two words")`:                        "single quotes",
		"def qa ?":                                                   "TARGET",
		numbered:                                                     "sequence number in columns 73 to 80",
	} {
		var out strings.Builder
		_, err := Run(t.Context(), UntilEnd(strings.NewReader(script)), &out, nil, RunOptions{Verify: true, Echo: true, Summary: true})
		if err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("%q: %v, want %q in\n%s", script, err, want, &out)
		}
	}
}

func TestNoBreakSpaceInAStringIsKept(t *testing.T) {
	c, err := ParseCommand("DEFINE QLOCAL(A) DESCR('a\u00a0b+\n\u00a0c')")
	if err != nil {
		t.Fatal(err)
	}
	if got, _ := c.Get("DESCR"); got != "a\u00a0bc" {
		t.Errorf("DESCR is %q", got)
	}
}
