//go:build !race && !invariants

// The guides drive only the built programs, which those tags do not change.

package main

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/authtest"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/guide"
)

// guidePages returns the README and the pages in docs and docs/reference.
// bench.md is a report of measurements, which make bench-page writes.
func guidePages(t *testing.T) []string {
	var pages []string
	for _, pattern := range []string{"*.md", "reference/*.md"} {
		found, err := fs.Glob(os.DirFS("../../docs"), pattern)
		if err != nil || len(found) == 0 {
			t.Fatalf("no page matches %s: %v", pattern, err)
		}
		pages = append(pages, found...)
	}
	return append(slices.DeleteFunc(pages, func(page string) bool { return page == "bench.md" }), "../README.md")
}

func mustRun(b guide.Block) bool { return b.IsCommand() && b.Options["needs"] == "" }

// Every command block that is not exempt runs in the order of its page, and prints what the page shows.
func TestGuidesRunAsPrinted(t *testing.T) {
	testtier.Long(t)
	inventory := map[string]int{}
	drivers, _ := filepath.Glob("../../testdata/manual/*.sh")
	for _, page := range guidePages(t) {
		blocks := guide.Read(t, page)
		for _, b := range blocks {
			switch {
			case mustRun(b):
				inventory["run"]++
			case b.IsCommand():
				inventory["needs "+b.Options["needs"]]++
			case b.Language == "syntax":
				inventory["syntax"]++
			default:
				inventory["listing"]++
			}
		}
		name := strings.NewReplacer("../README", "quick-start", "/", "-", ".md", "").Replace(page)
		path := "../../testdata/manual/" + name + ".sh"
		drivers = slices.DeleteFunc(drivers, func(driver string) bool { return driver == path })
		driver, err := os.ReadFile(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
		if err == nil || slices.ContainsFunc(blocks, mustRun) {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				followGuide(t, page, string(driver))
			})
		}
	}
	if len(drivers) != 1 { // lib.sh
		t.Errorf("a driver has no guide: %q", drivers)
	}
	t.Log("blocks:", inventory)
}

// through is a line of a driver that runs blocks up to and including the next one with a text: "#> [OTHER.md] TEXT".
var through = regexp.MustCompile(`^#> (?:(\S+\.md) )?(.+)`)

// followGuide runs a page's driver, and then the blocks that the driver has not reached.
func followGuide(t *testing.T, page, driver string) {
	s, next := newGuideShell(t), map[string]int{}
	afterwards := func() {}
	if prepare := guideFixtures[page]; prepare != nil {
		afterwards = prepare(s)
	}
	var ran []guide.Block
	runThrough := func(page, text string) (found bool) {
		for _, b := range guide.Read(t, page)[next[page]:] {
			if next[page]++; mustRun(b) {
				s.addBlock(b)
				if ran = append(ran, b); text != "" && strings.Contains(b.Text, text) {
					return true
				}
			}
		}
		return false
	}
	for line := range strings.Lines(driver) {
		if m := through.FindStringSubmatch(line); m == nil {
			s.add("", line)
		} else if !runThrough(cmp.Or(m[1], page), m[2]) {
			t.Fatalf("no further block matches %q", line)
		}
	}
	runThrough(page, "")
	for page := range next {
		for i, b := range guide.Read(t, page) {
			if !b.IsCommand() {
				authtest.WriteFile(t, filepath.Join(s.dir, "listings", filepath.Base(page)+strconv.Itoa(i)), s.localize("", b.Text))
			}
		}
	}
	out := s.run()
	for _, b := range ran {
		_, printed, _ := strings.Cut(out, blockMark+b.Place+"\n")
		printed, _, ended := strings.Cut(printed, blockMark+"end\n")
		if !ended {
			t.Fatalf("%s did not run:\n%s", b.Place, out)
		}
		if line := missingLine(s.localize("", b.Output), printed); line != "" {
			t.Errorf("%s: %q is missing or out of order in:\n%s", b.Place, line, printed)
		}
	}
	afterwards()
}

// missingLine returns the first line that is shown but was not printed in that order. Spacing is ignored, and "..." matches anything.
func missingLine(shown, printed string) string {
	squeeze := func(line string) string { return strings.Join(strings.Fields(line), " ") }
	rest := strings.Split(printed, "\n")
	for line := range strings.Lines(shown) {
		pattern := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(squeeze(line)), `\.\.\.`, ".*") + "$")
		i := slices.IndexFunc(rest, func(line string) bool { return pattern.MatchString(squeeze(line)) })
		if i < 0 {
			return line
		}
		rest = rest[i+1:]
	}
	return ""
}
