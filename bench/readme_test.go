package main

import (
	"os"
	"path/filepath"
	"strings"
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
		for peer, rate := range map[string]float64{"qmgrd": 1000, "nats": 4000, directOff: 5000} {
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
		want := " | 1,000/s | NATS | 4,000/s | 0.25 |"
		if h.section != "parts" {
			want = between(original, "| "+h.title, "\n")
		}
		if got := between(readText(t, readme), "| "+h.title, "\n"); got != want {
			t.Errorf("%s: got %q, want %q", h.title, got, want)
		}
	}
}

func TestReadmeSaysLevelWhereRangesOverlap(t *testing.T) {
	for _, c := range []struct{ unit, ours, theirs, want string }{
		{"per second", "1,200 (990–1,300)", "950 (900–1,000)", "1,200/s | NATS | 950/s | level"},
		{"per second", "950 (900–1,000)", "1,200 (990–1,300)", "950/s | NATS | 1,200/s | level"},
		{"per second", "950 (900–1,000)", "960 (955–965)", "950/s | NATS | 960/s | level"},
		{"per second", "950 (900–1,000)", "1,200 (1,000–1,300)", "950/s | NATS | 1,200/s | level"},
		{"per second", "950 (900–1,000)", "1,200 (1,010–1,300)", "950/s | NATS | 1,200/s | 7.77"},
		{"per second", "1,200 (1,010–1,300)", "950 (900–1,000)", "1,200/s | NATS | 950/s | 7.77"},
		{"per second", "950 (0–1,000)", "at once", "950/s | NATS | at once | 7.77"},
		{"ms", "1.28 (1.25–1.36)", "1.40 (1.35–1.99)", "1.28 ms | NATS | 1.40 ms | level"},
		{"ms", "1.28 (1.25–1.36)", "1.40 (1.37–1.99)", "1.28 ms | NATS | 1.40 ms | 7.77"},
	} {
		rows := "| Work | Fastest peer | qmgrd, " + c.unit + " | Peer, " + c.unit + " | Ratio |\n"
		for _, h := range headlines {
			rows += "| " + h.row + " | NATS | " + c.ours + " | " + c.theirs + " | 7.77 |\n"
		}
		table, err := headlineTable(sectionBegin("rates") + rows + sectionEnd + sectionBegin("parts") + rows + sectionEnd)
		if err != nil || strings.Count(table, " | "+c.want+" |\n") != len(headlines) {
			t.Errorf("%s beside %s: every row should end in %q; got %v%s", c.ours, c.theirs, c.want, err, table)
		}
	}
}

func TestReadmeNamesWhereAnotherProductIsFaster(t *testing.T) {
	const page = `| Work | Fastest peer | qmgrd, per second | Peer, per second | Ratio |
|---|---|--:|--:|--:|
| two hops | NATS | 20 (19–21) | 10 (9–11) | 2.00 |
| level | NATS | 10 (1–200) | 100 (90–110) | 0.10 |
| own variant | qmgrd, persistent | 10 (9–11) | 100 (90–110) | 0.10 |
| streamed | NATS | 10 (9–11) | 20 (19–21) | 0.50 |
| new work | Mosquitto | 10 (9–11) | 40 (39–41) | 0.25 |
| retained on disk: clear | NATS | 10 (9–11) | at once | under 0.01 |
`
	const want = `In [the full results](docs/bench.md), a peer is faster at
streaming, "new work" and clearing retained topics (which NATS does in one step).
Among the measured rates, the largest gap is in "new work", where qmgrd has 0.25 times the speed of Mosquitto.`
	if got := whereSlower(peerRows(page)); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}
