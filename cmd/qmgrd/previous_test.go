package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// TestScriptsOfThePreviousRelease runs that release's own script tests against the current programs.
func TestScriptsOfThePreviousRelease(t *testing.T) {
	testtier.Long(t)
	dir := testnet.ReleasedSource(t, testnet.PreviousRelease, "testdata/script")
	differences, err := os.ReadFile("../../testdata/previous-differences.txt")
	if err == nil {
		err = allowDifferences(dir, string(differences))
	}
	if err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob(filepath.Join(dir, "*.txt"))
	runScriptFiles(t, files)
}

var (
	commentLine       = regexp.MustCompile(`(?m)^#.*\n`)
	allowedDifference = regexp.MustCompile(`^(\S+): (?:wrong|wording): \S.*\n(?:  (.+)\n)?- (.+)\n\+ (.+)$`)
)

// allowDifferences replaces lines of the scripts in dir. An entry must give a reason, and match exactly one line.
func allowDifferences(dir, entries string) error {
	for entry := range strings.SplitSeq(commentLine.ReplaceAllString(entries, ""), "\n\n") {
		entry = strings.TrimSpace(entry)
		if entry == "" {
			continue
		}
		parts := allowedDifference.FindStringSubmatch(entry)
		if parts == nil {
			return fmt.Errorf("an allowed difference needs a script, a reason, the old line and the new one:\n%s", entry)
		}
		file, before, old, replacement := filepath.Join(dir, parts[1]), parts[2], parts[3], parts[4]
		script, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		lines := strings.Split(string(script), "\n")
		var matches []int
		for i, line := range lines {
			if line == old && (before == "" || i > 0 && lines[i-1] == before) {
				matches = append(matches, i)
			}
		}
		if len(matches) != 1 {
			return fmt.Errorf("%s does not have exactly one line %q", parts[1], old)
		}
		lines[matches[0]] = replacement
		if err := os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
			return err
		}
	}
	return nil
}

func TestAllowedDifferenceNeedsAReasonAndOneLine(t *testing.T) {
	const script = "once\ntwice\ntwice\n"
	for entry, want := range map[string]string{
		"# comment\n\na.txt: wrong: why\n- once\n+ new\n": "new\ntwice\ntwice\n",
		"a.txt: upgrade note: why\n- once\n+ new":         script,
		"a.txt: wording: why\n- twice\n+ new":             script,
		"a.txt: wording: why\n- absent\n+ new":            script,
	} {
		file := filepath.Join(t.TempDir(), "a.txt")
		if err := os.WriteFile(file, []byte(script), 0o600); err != nil {
			t.Fatal(err)
		}
		err := allowDifferences(filepath.Dir(file), entry)
		got, _ := os.ReadFile(file)
		if refused := want == script; string(got) != want || (err != nil) != refused {
			t.Errorf("%q gives %q, %v", entry, got, err)
		}
	}
}
