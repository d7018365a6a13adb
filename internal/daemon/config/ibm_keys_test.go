package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestIBMsKeysShareOneWarning(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, FileName)
	text := "ExitPath:\n ExitsDefaultPath=/var/mqm/exits\nLog:\n LogPrimaryFiles=3\n logtype=CIRCULAR\n LogPrimaryFile=3\n" +
		"TCP:\n SndBuffSize=0\n Port=1415\n LogPath=/x\nLog:\n LogPrimaryFiles=4\n LogPath=/x\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := Read(dir)
	c.CheckLayout(dir)
	want := []string{
		file + ":6: key LogPrimaryFile of stanza Log is unknown and is ignored",
		file + ":9: key Port of stanza TCP is not supported and is ignored",
		file + ":10: key LogPath of stanza TCP is unknown and is ignored",
		"these keys of IBM MQ are not needed, and are ignored: ExitPath (ExitsDefaultPath); Log (LogPrimaryFiles, logtype, LogPath); " +
			"TCP (SndBuffSize)",
	}
	if err != nil || !slices.Equal(c.Warnings, want) {
		t.Errorf("%v\n%s", err, strings.Join(c.Warnings, "\n"))
	}
}

func TestNoIgnoredKeyHasAnEffect(t *testing.T) {
	for _, table := range []ibmKeys{needlessKeys, unsupportedKeys} {
		for stanza, keys := range table {
			for key := range strings.FieldsSeq(keys) {
				if IsKey(stanza, key) {
					t.Errorf("%s of %s is listed as ignored", key, stanza)
				}
			}
		}
	}
}
