package main

import (
	"os"
	"path/filepath"
	"testing"
)

func readText(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestReadmeAgreesWithThePage(t *testing.T) {
	table, err := headlineTable(readText(t, "../docs/bench.md"))
	if err != nil {
		t.Fatal(err)
	}
	if between(readText(t, "../README.md"), sectionBegin(headlineSection), sectionEnd) != table {
		t.Errorf("the README's table should be:\n%s", table)
	}
}

func TestReadmeFollowsOneMeasuredSection(t *testing.T) {
	root := t.TempDir()
	page, readme := filepath.Join(root, "docs", "bench.md"), filepath.Join(root, "README.md")
	if err := os.Mkdir(filepath.Dir(page), 0o700); err != nil {
		t.Fatal(err)
	}
	original := readText(t, "../README.md")
	for file, text := range map[string]string{page: readText(t, "../docs/bench.md"), readme: original} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	m := &matrix{out: results{at: map[string]int{}}}
	update := func() error {
		if err := m.writeSection(page, "parts"); err != nil {
			t.Fatal(err)
		}
		return updateReadme(root, page)
	}
	if err := update(); err == nil || readText(t, readme) != original {
		t.Fatalf("missing rows must fail and leave the README unchanged; the error is %v", err)
	}
	for _, h := range headlines {
		for peer, rate := range map[string]float64{"qmgrd": 1000, viaChannels: 4000, directPersistent: 5000} {
			(&trial{m: m, peer: peer, items: 100}).record(h.row, metricRate, "", rate)
		}
	}
	if err := update(); err != nil {
		t.Fatal(err)
	}
	if err := updateReadme(root, "../docs/bench.md"); err != nil { // another project's page has no effect
		t.Fatal(err)
	}
	for _, h := range headlines {
		want := " | 1,000 | qmgrd, messages on channels | 0.25 |"
		if h.section != "parts" {
			want = between(original, "| "+h.title, "\n")
		}
		if got := between(readText(t, readme), "| "+h.title, "\n"); got != want {
			t.Errorf("%s: got %q, want %q", h.title, got, want)
		}
	}
}
