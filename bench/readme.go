package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

const headlineSection = "headlines"

// headlines are the rows of the performance page that the README repeats under a title. Each compares qmgrd with another product.
var headlines = []struct{ section, row, title string }{
	{"rates", "persistent, 16+16, 2 KiB", "Persistent messages of 2 KiB, 16 producers and 16 consumers"},
	{"rates", "persistent, 16+16, 2 KiB, replicated", "The same, replicated three times"},
	{"rates", "request/reply, 1+1, 2 KiB", "Nonpersistent request and reply"},
	{"rates", "nonpersistent, streamed, 1+1, 1 KiB", "Streamed nonpersistent messages"},
	{"rates", "durable subscriptions, 1+100, 1 KiB", "Deliveries to 100 durable subscribers"},
	{"parts", "retained on disk: publish", "Persistent retained publications"},
	{"parts", "two hops", "Persistent publications over two hops"},
	{"parts", "aggregation of four replies", "Aggregations of four replies"},
}

// workPhrases name the work of a row, by a part of the row's name, for the sentence on where a peer is faster. The first match applies.
var workPhrases = []struct{ part, phrase string }{
	{"streamed", "streaming"},
	{"MQTT, QoS 0", "streaming"},
	{"query all", "querying a whole retained tree"},
	{"clear", "clearing retained topics"},
	{"retained in memory", "using retained topics in memory"},
	{"single-use topics", "publishing to new topics"},
	{"MQTT, idle connections", "opening MQTT connections"},
}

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
		var found peerRow
		for _, c := range peerRows(text) {
			if c.work == h.row {
				found = c // of several sizes, the last is the largest
			}
		}
		if found.work == "" {
			return "", fmt.Errorf("section %s does not compare qmgrd with another product in the README's row %q", h.section, h.row)
		}
		fmt.Fprintf(&rows, "| %s | %s | %s | %s | %s |\n", h.title, found.ours, found.peer, found.theirs, found.ratio)
		runs = append(runs, between(text, "Measured ", " ("))
	}
	return fmt.Sprintf("\n| Workload | qmgrd | Fastest peer | Its result | Ratio |\n|---|--:|---|--:|--:|\n%s\nMeasured %s.\n%s\n\n",
		rows.String(), strings.Join(slices.Compact(runs), ", and "), whereSlower(peerRows(page))), nil
}

// whereSlower says where another product is faster, and then where the gap is largest. Work that a peer does in one step has no
// rate, and so no ratio.
func whereSlower(all []peerRow) string {
	var works []string
	var largestGap string
	lowest := 1.0
	for _, c := range all {
		ratio, err := strconv.ParseFloat(strings.TrimPrefix(c.ratio, "under "), 64)
		if err != nil || ratio >= 1 {
			continue
		}
		work := workPhrase(c.work)
		switch {
		case c.theirs == atOnce:
			work += fmt.Sprintf(" (which %s does in one step)", c.peer)
		case ratio < lowest:
			lowest = ratio
			largestGap = fmt.Sprintf("\nAmong the measured rates, the largest gap is in %s, where qmgrd has %s times the speed of %s.",
				work, c.ratio, c.peer)
		}
		if !slices.Contains(works, work) {
			works = append(works, work)
		}
	}
	if len(works) == 0 {
		return "No peer is faster in [the full results](docs/bench.md)."
	}
	return fmt.Sprintf("In [the full results](docs/bench.md), a peer is faster at\n%s.%s", sentenceList(works), largestGap)
}

func workPhrase(row string) string {
	for _, w := range workPhrases {
		if strings.Contains(row, w.part) {
			return w.phrase
		}
	}
	return strconv.Quote(row)
}

func sentenceList(items []string) string {
	last := len(items) - 1
	if last == 0 {
		return items[0]
	}
	return strings.Join(items[:last], ", ") + " and " + items[last]
}

func between(text, begin, end string) string {
	_, text, _ = strings.Cut(text, begin)
	text, _, _ = strings.Cut(text, end)
	return text
}

// peerRow is a row of the page that compares qmgrd with another product. Its results are medians, with their unit.
type peerRow struct{ work, peer, ours, theirs, ratio string }

func peerRows(text string) []peerRow {
	var out []peerRow
	var headings []string
	for line := range strings.Lines(text) {
		cells := strings.Split(strings.Trim(line, "| \n"), " | ")
		switch {
		case !strings.HasPrefix(line, "|"):
			headings = nil
		case headings == nil:
			headings = cells
		case len(cells) == len(headings):
			row := map[string]string{}
			for i, heading := range headings {
				row[heading] = cells[i]
			}
			ours, theirs := cmp.Or(row["qmgrd, per second"], row["qmgrd, ms"]), cmp.Or(row["Peer, per second"], row["Peer, ms"])
			peer, ratio := row["Fastest peer"], row["Ratio"]
			if slices.Contains([]string{ours, theirs, peer, ratio}, "") || strings.HasPrefix(peer, "qmgrd") {
				continue
			}
			unit := "/s"
			if row["qmgrd, ms"] != "" {
				unit = " ms"
			}
			out = append(out, peerRow{cells[0], peer, medianOf(ours, unit), medianOf(theirs, unit), ratioOrLevel(ratio, ours, theirs)})
		}
	}
	return out
}

// medianOf drops the range of a result such as "4,880 (3,440–5,620)".
func medianOf(result, unit string) string {
	if result == atOnce {
		return result
	}
	median, _, _ := strings.Cut(result, " (")
	return median + unit
}
