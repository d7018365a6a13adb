package daemon

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func readIniText(t *testing.T, text string) (Config, error) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, iniName), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return ReadConfig(dir)
}

func TestIniAsEditorsSaveIt(t *testing.T) {
	for _, text := range []string{
		"\xff\xfe" + strings.Join(strings.Split("Channels:\r\n MaxChannels=50\r\n", ""), "\x00") + "\x00",
		"# \xcf\xf0\xe8\xe2\xe5\xf2\rChannels:\r\u00a0MaxChannels\u00a0=\u00a050\r\x1a",
		"Channels: # limits\n MaxChannels=50 ; raised in May",
	} {
		if c, err := readIniText(t, text); err != nil || c.MaxChannels != 50 {
			t.Errorf("%q: %d, %v", text, c.MaxChannels, err)
		}
	}
	for text, want := range map[string]string{
		"Channels:\n MaxChannels=2000    at most":               "not a number",
		"AdminSocket:\n Group=mqm    administrators":            "comment with #",
		"AdminSocket:\n Group=“mqm”":                            "quote “",
		fmt.Sprintf("AdminSocket:\n%-72s00000200", "Group=mqm"): "sequence numbers",
	} {
		_, err := readIniText(t, text)
		if got := fmt.Sprint(err); !strings.Contains(got, "qm.ini:2: ") || !strings.Contains(got, want) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestGeneratedIniCanBeUncommented(t *testing.T) {
	text := regexp.MustCompile(`(?m)^#(\w|   )`).ReplaceAllString(initialIni, "$1")
	if c, err := readIniText(t, text); err != nil || c.MaxChannels != 2000 || c.AdminGroup != "mqm" || len(c.Warnings) > 0 {
		t.Errorf("%+v, %v", c, err)
	}
}
