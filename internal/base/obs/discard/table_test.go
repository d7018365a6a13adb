package discard

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"
)

var update = flag.Bool("update", false, "rewrite docs/reference/reasons.md")

func TestEveryReasonHasItsTexts(t *testing.T) {
	seen := map[any]bool{}
	for _, d := range definitions[1:] {
		if d.label == "" || d.text == "" || d.remedy == "" || seen[d.label] {
			t.Errorf("%+v lacks a text, or its name is taken", d)
		}
		seen[d.label] = true
		for _, code := range d.codes {
			if seen[code] != d.carried {
				t.Errorf("reason code %d needs one ordinary reason, and any others must be carried", code)
			}
			seen[code] = true
		}
	}
}

// withOtherCodes adds the common reason codes that have no Reason of their own, and sorts the rows by code. Those without one come last.
func withOtherCodes(t *testing.T, rows [][]string) [][]string {
	text, err := os.ReadFile("testdata/other_codes.tsv")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		rows = append(rows, strings.Split(strings.TrimSpace(line), "\t"))
	}
	codes := func(row []string) string {
		_, numbers, _ := strings.Cut(row[0], " ")
		return cmp.Or(numbers, "none")
	}
	slices.SortStableFunc(rows, func(a, b []string) int { return cmp.Compare(codes(a), codes(b)) })
	return rows
}

func TestManualShowsTheTable(t *testing.T) {
	const path = "../../../../docs/reference/reasons.md"
	var page strings.Builder
	page.WriteString("# Reasons\n\n<!-- Written by go test ./internal/base/obs/discard -update. Do not edit. -->\n\n" +
		"[`qmgrd top`, `qmgrd explain` and `qmgrd trace`](../troubleshooting.md) give the reasons in lower case.\n" +
		"[Discards](message-loss.md#discards) have their own page.\n")
	for kind, title := range []string{Refusal: "A call fails", Exclusion: "A subscription gets no copy", NoTrigger: "A queue does not trigger",
		Waiting: "Messages stay on a queue"} {
		if title != "" {
			fmt.Fprintf(&page, "\n## %s\n\n| Reason | Meaning | Remedy |\n|---|---|---|\n", title)
		}
		var rows [][]string
		for _, d := range definitions {
			if title != "" && d.kind == Kind(kind) {
				name := strings.TrimSpace(fmt.Sprintf("`%s` %s", d.label, strings.Trim(fmt.Sprint(d.codes), "[]")))
				rows = append(rows, []string{name, d.text, d.remedy})
			}
		}
		if Kind(kind) == Refusal {
			rows = withOtherCodes(t, rows)
		}
		for _, row := range rows {
			fmt.Fprintf(&page, "| %s |\n", strings.Join(row, " | "))
		}
	}
	if *update {
		if err := os.WriteFile(path, []byte(page.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if have, err := os.ReadFile(path); err != nil || string(have) != page.String() {
		t.Errorf("docs/reference/reasons.md is out of date; run this test with -update (%v)", err)
	}
}

// A test that provokes a reason checks for it by its Go name, by its name in quotes, or with grep in a script.
func TestEveryReasonIsProvokedByATest(t *testing.T) {
	var sources, tests bytes.Buffer
	for _, root := range []string{"../../..", "../../../../testdata/script"} {
		err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
			isTest := strings.HasSuffix(path, "_test.go") || strings.HasSuffix(path, ".txt")
			isSource := !isTest && filepath.Base(filepath.Dir(path)) == "discard"
			if err != nil || entry.IsDir() || !isTest && !isSource || entry.Name() == "discard_test.go" {
				return err
			}
			text, err := os.ReadFile(path)
			if isSource {
				sources.Write(text)
			}
			for line := range bytes.Lines(text) {
				if isTest && !bytes.Contains(line, []byte("discard.Event{")) { // that only pretends
					tests.Write(line)
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	used := map[string]bool{}
	for _, rest := range strings.Split(tests.String(), "discard.")[1:] {
		used[rest[:len(rest)-len(strings.TrimLeftFunc(rest, unicode.IsLetter))]] = true
	}
	for _, d := range definitions[1:] {
		name := regexp.MustCompile(`(\w+) += \w+\((?:\w+, )?"` + d.label + `"`).FindSubmatch(sources.Bytes())
		if name == nil || !used[string(name[1])] && !bytes.Contains(tests.Bytes(), []byte(`"`+d.label+`"`)) &&
			!bytes.Contains(tests.Bytes(), []byte("grep "+d.label)) {
			t.Errorf("no test provokes %s", d.label)
		}
	}
}
