package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const headlineSection = "headlines"

// headlines are the rows of the performance page that the README repeats under a title: the general ones, each of its five subjects
// with default settings, and those in which qmgrd is weakest.
var headlines = []struct{ section, row, title string }{
	{"rates", "persistent, 16+16, 2 KiB", "Persistent messages of 2 KiB, 16 producers and 16 consumers"},
	{"rates", "persistent, 16+16, 2 KiB, replicated", "The same, replicated three times"},
	{"rates", "persistent, 16+16, 2 KiB, shared queue", "The same on a shared queue"},
	{"rates", "nonpersistent, streamed, 1+1, 1 KiB", "Streamed nonpersistent messages, one producer and one consumer"},
	{"parts", "single-use topics, one subscriber", "Topic tree: one nonpersistent publication to each new topic"},
	{"parts", "retained in memory: publish", "Topic tree: retain nonpersistent publications"},
	{"parts", "retained on disk: publish", "Topic tree: retain persistent publications"},
	{"parts", "retained on disk: query 1%", "Topic tree: read 1% of them with a wildcard"},
	{"parts", "retained on disk: query all", "Topic tree: read all of them"},
	{"parts", "retained on disk: first result of query all", "Topic tree: wait for the first of all these results"},
	{"parts", "retained on disk: clear", "Topic tree: clear all of them"},
	{"parts", "aggregation of four replies", "Aggregation of four replies"},
	{"parts", "two hops", "Distributed publish/subscribe over two hops"},
	{"parts", jmsSingleRow, "NPMCLASS(HIGH): single messages of IBM's JMS client with PERSISTENCE(HIGH)"},
	{"parts", jmsUnitsRow, "The same in transactions of 50"},
	{"parts", "NPMCLASS(HIGH): stop and start", "NPMCLASS(HIGH): messages kept across a restart"},
	{"parts", "intra-group queuing", "Intra-group queuing of persistent messages"},
	{"parts", "intra-group queuing, asynchronous", "Intra-group queuing of streamed nonpersistent messages"},
	{"parts", "intra-group queuing, by turns", "Intra-group queuing of both kinds in turn"},
	{"parts", "intra-group queuing, idle, nonpersistent", "Intra-group queuing: latency of a single nonpersistent message"},
}

// optionalHeadlines are left out while the page lacks them, as after a run without -jms.
var optionalHeadlines = []string{jmsSingleRow, jmsUnitsRow}

// updateReadme derives the README's table from the page, so that it includes the sections that this run has not measured.
// A page other than the project's own leaves the README unchanged.
func updateReadme(root, pageFile string) error {
	if !sameFile(pageFile, filepath.Join(root, "docs", "bench.md")) {
		return nil
	}
	page, err := os.ReadFile(pageFile)
	if err != nil {
		return err
	}
	table, err := headlineTable(string(page))
	if err != nil {
		return fmt.Errorf("%s: %w", pageFile, err)
	}
	readme := filepath.Join(root, "README.md")
	before, after, err := splitPage(readme, headlineSection)
	if err != nil {
		return err
	}
	return os.WriteFile(readme, []byte(before+table+after), 0o644)
}

func sameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

func headlineTable(page string) (string, error) {
	var rows strings.Builder
	var runs []string
	for _, h := range headlines {
		text := between(page, sectionBegin(h.section), sectionEnd)
		cells := findRow(text, h.row)
		if len(cells) == 0 && slices.Contains(optionalHeadlines, h.row) {
			continue
		}
		ours, theirs, unit := cells["qmgrd, per second"], cells["Peer, per second"], "/s"
		if ours == "" {
			ours, theirs, unit = cells["qmgrd, ms"], cells["Peer, ms"], " ms"
		}
		peer, ratio := cells["Fastest peer"], cells["Ratio"]
		if slices.Contains([]string{ours, theirs, peer, ratio}, "") {
			return "", fmt.Errorf("section %s lacks the results, peer or ratio for the README's row %q", h.section, h.row)
		}
		median, _, _ := strings.Cut(ours, " (")
		fmt.Fprintf(&rows, "| %s | %s%s | %s | %s |\n", h.title, median, unit, peer, ratioOrLevel(ratio, ours, theirs))
		runs = append(runs, between(text, "Measured ", " ("))
	}
	return fmt.Sprintf("\n| Workload | qmgrd | Fastest peer | Ratio |\n|---|--:|---|--:|\n%s\nMeasured %s.\n\n",
		rows.String(), strings.Join(slices.Compact(runs), ", and ")), nil
}

func between(text, begin, end string) string {
	_, text, _ = strings.Cut(text, begin)
	text, _, _ = strings.Cut(text, end)
	return text
}

// findRow returns the cells, by their headings, of the last table row with this name. Of several sizes, that is the largest.
func findRow(text, name string) map[string]string {
	var headings []string
	row := map[string]string{}
	for line := range strings.Lines(text) {
		cells := strings.Split(strings.Trim(line, "| \n"), " | ")
		switch {
		case !strings.HasPrefix(line, "|"):
			headings = nil
		case headings == nil:
			headings = cells
		case cells[0] == name && len(cells) == len(headings):
			for i, heading := range headings {
				row[heading] = cells[i]
			}
		}
	}
	return row
}
