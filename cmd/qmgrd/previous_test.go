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
	if err != nil {
		t.Fatal(err)
	}
	changelog, err := os.ReadFile("../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	if err := allowDifferences(dir, string(differences), string(changelog)); err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob(filepath.Join(dir, "*.txt"))
	runScriptFiles(t, files)
}

var (
	commentLine       = regexp.MustCompile(`(?m)^#.*\n`)
	allowedDifference = regexp.MustCompile(`^(\S+): (wrong|wording|break): (\S.*)\n(?:  (.+)\n)?- (.+)\n\+ (.+)$`)
)

// newestBreaks returns the section "Breaks" of the changelog's newest release, as one line.
func newestBreaks(changelog string) string {
	_, releases, _ := strings.Cut(changelog, "\n## Compatibility promises\n")
	_, newest, _ := strings.Cut(releases, "\n## ")
	newest, _, _ = strings.Cut(newest, "\n## ")
	_, breaks, _ := strings.Cut(newest, "\n### Breaks\n")
	breaks, _, _ = strings.Cut(breaks, "\n### ")
	return strings.Join(strings.Fields(breaks), " ")
}

// allowDifferences replaces lines of the scripts in dir. An entry must give a reason, and match exactly one line.
// The reason for a break must be a quotation from the changelog.
func allowDifferences(dir, entries, changelog string) error {
	for entry := range strings.SplitSeq(commentLine.ReplaceAllString(entries, ""), "\n\n") {
		entry = strings.TrimSpace(entry)
		if entry == "" {
			continue
		}
		parts := allowedDifference.FindStringSubmatch(entry)
		if parts == nil {
			return fmt.Errorf("an allowed difference needs a script, a reason, the old line and the new one:\n%s", entry)
		}
		if kind, reason := parts[2], parts[3]; kind == "break" && !strings.Contains(newestBreaks(changelog), reason) {
			return fmt.Errorf("the changelog's newest release does not say under Breaks: %s", reason)
		}
		file, before, old, replacement := filepath.Join(dir, parts[1]), parts[4], parts[5], parts[6]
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
	const changelog = "\n## Compatibility promises\n\n## Unreleased\n\n### Breaks\n\nA new\ndefault.\n\n### Added\n\nA feature.\n" +
		"\n## 0.1.0\n\n### Breaks\n\nAn old break.\n"
	for entry, want := range map[string]string{
		"# comment\n\na.txt: wrong: why\n- once\n+ new\n": "new\ntwice\ntwice\n",
		"a.txt: break: A new default\n- once\n+ new":      "new\ntwice\ntwice\n",
		"a.txt: break: A feature\n- once\n+ new":          script,
		"a.txt: break: An old break\n- once\n+ new":       script,
		"a.txt: upgrade note: why\n- once\n+ new":         script,
		"a.txt: wording: why\n- twice\n+ new":             script,
		"a.txt: wording: why\n- absent\n+ new":            script,
	} {
		file := filepath.Join(t.TempDir(), "a.txt")
		if err := os.WriteFile(file, []byte(script), 0o600); err != nil {
			t.Fatal(err)
		}
		err := allowDifferences(filepath.Dir(file), entry, changelog)
		got, _ := os.ReadFile(file)
		if refused := want == script; string(got) != want || (err != nil) != refused {
			t.Errorf("%q gives %q, %v", entry, got, err)
		}
	}
}
