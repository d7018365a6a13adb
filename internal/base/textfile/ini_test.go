package textfile

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

const sampleINI = "# note\nSSL :\n\n Key = a=b: #c\nstray"

func TestScanINIKeepsEachFilesCommentRule(t *testing.T) {
	for value, trailing := range map[string]*regexp.Regexp{"a=b: #c": nil, "a=b:": regexp.MustCompile(`#.*`)} {
		want := []INILine{{2, "SSL :", INIStanza, "SSL", "", ""}, {4, " Key = a=b: #c", INISetting, "SSL", "Key", value},
			{5, "stray", INIOther, "SSL", "", ""}}
		if got := ScanINI(sampleINI, trailing); !slices.Equal(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func FuzzScanINI(f *testing.F) {
	f.Add(sampleINI)
	f.Fuzz(func(t *testing.T, text string) {
		raw := strings.Split(text, "\n")
		for _, line := range ScanINI(text, nil) {
			if line.Raw != raw[line.Number-1] || (line.Kind == INISetting) != strings.Contains(line.Raw, "=") {
				t.Errorf("%+v", line)
			}
		}
	})
}
