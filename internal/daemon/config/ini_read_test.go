package config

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
	if err := os.WriteFile(filepath.Join(dir, FileName), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return Read(dir)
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
	text := regexp.MustCompile(`(?m)^#(\w|   )`).ReplaceAllString(Initial, "$1")
	if c, err := readIniText(t, text); err != nil || c.MaxChannels != 2000 || c.AdminGroup != "mqm" || len(c.Warnings) > 0 {
		t.Errorf("%+v, %v", c, err)
	}
}

func TestConfig(t *testing.T) {
	dir := t.TempDir()
	write := func(text string) {
		if err := os.WriteFile(filepath.Join(dir, FileName), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("\ufeffLog:\r\n   SegmentSize = 4M\r\n   LogPrimryFiles=3\n# note\nadminsocket:\n  GROUP=mqm\n")
	c, err := Read(dir)
	if err != nil || c.SegmentSize != 4<<20 || c.AdminGroup != "mqm" {
		t.Fatalf("%+v %v", c, err)
	}
	if len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0], ":3: key LogPrimryFiles of stanza Log") {
		t.Errorf("warnings %q", c.Warnings)
	}
	for text, want := range map[string]string{"Log:\nSegmentSize=1K": ":2: SegmentSize: 1024 is out of range",
		"Log:\nSegmentSize=lots": "not a number", "Log:\nnonsense": ":2:", "Store:\nMemoryLimit=99999999999G": "not a number",
		"Process:\nLowLatency=1": "use YES or NO"} {
		write(text)
		if _, err := Read(dir); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", text, err)
		}
	}
	write("Variables:\n  Conname=host.example(1414)\nAutoCluster:\n  Type=Uniform\n  ClusterName=UC\n")
	if c, err := Read(dir); err != nil || c.Inserts["CONNAME"] != "host.example(1414)" || c.Inserts["AUTOCL"] != "UC" ||
		!c.AutoCluster.Uniform || len(c.Warnings) != 0 {
		t.Errorf("inserts: %+v %v", c, err)
	}
	for text, want := range map[string]bool{"Process:\nLowLatency=YES": true, "Process:\nLowLatency=no": false} {
		write(text)
		if c, err := Read(dir); err != nil || c.LowLatency != want || len(c.Warnings) != 0 {
			t.Errorf("%q: %+v %v", text, c, err)
		}
	}
	write(Initial)
	if c, err := Read(dir); err != nil || len(c.Warnings) != 0 {
		t.Errorf("what create writes: %v %q", err, c.Warnings)
	}
	if _, err := Read(t.TempDir()); err != nil {
		t.Errorf("no file: %v", err)
	}
}

func TestPlainPasswordsSetting(t *testing.T) {
	for text, want := range map[string]string{"Security:\n PlainPasswords=YES\n": "true", "Security:\n PlainPasswords=no\n": "false",
		"": "false", "Security:\n PlainPasswords=1\n": "error"} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, FileName), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := Read(dir)
		got := map[bool]string{true: "true", false: "false"}[c.PlainPasswords]
		if err != nil {
			got = "error"
		}
		if got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

func TestABadOriginStopsTheStart(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, FileName), []byte("MQTT:\n WebSocketOrigins=https://a.example, b.example\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Read(dir); err == nil || !strings.Contains(err.Error(), `qm.ini:2: WebSocketOrigins: "b.example" is not an origin`) {
		t.Errorf("got %v", err)
	}
}
