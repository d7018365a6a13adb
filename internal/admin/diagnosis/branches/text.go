package branches

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/dustin/go-humanize"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/base/textwrap"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Remembered is how long growth and early removals are reported.
const Remembered = 24 * time.Hour

// maxPatternWidth is the most characters of a pattern in the table.
const maxPatternWidth = 80

var keeperWords = map[pubsub.Keeper]string{
	pubsub.KeptByRetained: "retained publications", pubsub.KeptByDurable: "durable subscriptions",
	pubsub.KeptByNondurable: "nondurable subscriptions", pubsub.KeptByProxy: "proxy subscriptions",
	pubsub.KeptByPublisher: "open publishers", pubsub.KeptByObject: "topic objects", pubsub.KeptByTreeLife: "TREELIFE",
	pubsub.KeptByChildren: "the topics below",
}

// KeptBy words a reason.
func KeptBy(k pubsub.Keeper) string { return keeperWords[k] }

func number(n int64) string { return humanize.Comma(n) }

func size(n int64) string { return humanize.IBytes(uint64(n)) }

func counted(n int64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return number(n) + " " + noun
}

// shorten leaves out the middle of a long text.
func shorten(text string, width int) string {
	if r := []rune(text); len(r) > width {
		return string(r[:width/2]) + "…" + string(r[len(r)-width/2+1:])
	}
	return text
}

func summary(r *pubsub.BranchRow) string {
	var parts []string
	add := func(n int64, noun string) {
		if n > 0 {
			parts = append(parts, counted(n, noun))
		}
	}
	add(r.Retained, "retained publication")
	add(r.Durable, "durable subscription")
	add(r.Nondurable, "nondurable subscription")
	add(r.Proxies, "proxy subscription")
	add(r.Publishers, "publisher")
	add(r.Objects, "topic object")
	parts = append(parts, number(r.Unused)+" unused")
	if r.Topics == 0 {
		return "0 topics."
	}
	return fmt.Sprintf("%s: %s. Kept mainly by %s.", counted(r.Topics, "topic"), strings.Join(parts, ", "), KeptBy(r.KeptBy))
}

// RemovedEarly describes the effect of the tree's bound, or returns "" if it has had none lately.
func RemovedEarly(m *qmgr.Manager, p *pubsub.Pressure) string {
	return effect(m, p.RemovedEarly, fmt.Sprintf("%s removed before TREELIFE(%s) to save memory",
		counted(p.RemovedEarly.Count, "unused topic"), m.QmgrDef().Get("TREELIFE")))
}

// Refused is RemovedEarly for the hard limit.
func Refused(m *qmgr.Manager, p *pubsub.Pressure) string {
	return effect(m, p.Refused, counted(p.Refused.Count, "call")+" refused with 2071 for lack of memory")
}

func effect(m *qmgr.Manager, e pubsub.Effect, what string) string {
	age := m.Clock().Now().Sub(e.Last)
	if e.Count == 0 || age > Remembered {
		return ""
	}
	return fmt.Sprintf("%s, the last %v ago; %s had added the largest part of the tree", what, age.Truncate(time.Second), e.Application)
}

func addedBy(r *pubsub.BranchRow) string {
	if len(r.AddedBy) == 0 {
		return ""
	}
	if r.Selection != nil && r.Selection.Application != "" {
		return r.Selection.Application
	}
	first := r.AddedBy[0]
	if r.Applications == 1 {
		return first.Application
	}
	return fmt.Sprintf("%s (%s) and %d more", first.Application, number(first.Topics), r.Applications-1)
}

func cells(name string, r *pubsub.BranchRow) []string {
	return []string{textfile.Escape(name), number(r.Topics), number(r.LastMinute), number(r.Retained), size(r.Bytes),
		number(r.Subscriptions()), number(r.Unused), string(r.KeptBy), textfile.Escape(addedBy(r))}
}

// commandLabel is printed before a command, which is not wrapped so that it can be copied.
const commandLabel = "Remedy: "

// Text is the view for a terminal with so many columns. 0 means no limit. Control characters are escaped.
func (v *View) Text(columns int) string {
	table := [][]string{{"BRANCH", "TOPICS", "+/MIN", "RETAINED", "BYTES", "SUBS", "UNUSED", "KEPT BY", "ADDED BY"}}
	var notes []string
	for i := range v.Rows {
		r := &v.Rows[i]
		name := cmp.Or(shorten(r.Pattern, maxPatternWidth), "''")
		if r.Branches > 1 {
			name += " (" + number(int64(r.Branches)) + ")"
		}
		table = append(table, cells(name, r))
		if r.MostlyIn != "" && !strings.HasPrefix(r.Pattern, r.MostlyIn+"/") {
			notes = append(notes, fmt.Sprintf("Most of '%s' is in '%s'.", shorten(r.Topic, 200), shorten(r.MostlyIn, 200)))
		}
	}
	notes = append(notes, v.Advice...)
	notes = append(notes, v.selectedTopics()...)
	notes = append(notes, v.Summary)
	if v.Remembered > 0 {
		notes = append(notes, "Remembers "+counted(v.Remembered, "removed publication")+
			", so that old copies cannot return. They need no action.")
	}
	if !v.Exact {
		notes = append(notes, "The figures are approximate, because the tree changed while it was counted.")
	}
	for _, warning := range v.Warnings {
		notes = append(notes, "Warning: "+warning+".")
	}
	for _, r := range v.Remedies {
		notes = append(notes, "")
		switch {
		case r.CommandCount == 1:
			notes = append(notes, commandLabel+r.Commands[0])
		case r.CommandCount > 1:
			notes = append(notes, "Remedy: "+r.Label+". qmgrd topics with --remedy prints the commands for runmqsc.")
		}
		notes = append(notes, strings.SplitAfter(r.Effect, ". ")...)
	}
	text := fit(append(table, cells("total", &v.Total)), columns) + "\n"
	for _, note := range notes {
		note = textfile.Escape(strings.TrimSpace(note))
		if isCommand := strings.HasPrefix(note, commandLabel) && strings.HasSuffix(note, ")"); isCommand {
			text += note + "\n"
		} else {
			text += textwrap.Text("", "  ", note, columns)
		}
	}
	return text
}

// selectedTopics lists the first topics of a selection.
func (v *View) selectedTopics() (lines []string) {
	for _, topic := range v.Topics {
		lines = append(lines, fmt.Sprintf("Matches '%s'", shorten(topic, 200)))
	}
	if more := v.Total.Topics - int64(len(lines)); len(lines) > 0 && more > 0 {
		lines = append(lines, fmt.Sprintf("and %s more; --limit lists up to 1,000.", number(more)))
	}
	return lines
}

// fit aligns a table. If it is too wide, the last two columns go below each row, and a long name above it.
func fit(table [][]string, columns int) string {
	wide := align(table)
	if columns <= 0 || !slices.ContainsFunc(strings.Split(wide, "\n"), func(line string) bool { return textwrap.Width(line) > columns }) {
		return wide
	}
	last, numbers := len(table[0])-1, make([][]string, len(table))
	for i, row := range table {
		numbers[i] = slices.Concat([]string{""}, row[1:last-1], []string{"", ""})
	}
	lines := strings.Split(align(numbers), "\n")
	room := max(columns-textwrap.Width(strings.TrimRight(lines[0], " ")), len(table[0][0]))
	var b strings.Builder
	for i, row := range table {
		name := row[0]
		if textwrap.Width(name) > room {
			b.WriteString(textwrap.Text("", "", name, columns))
			name = ""
		}
		b.WriteString(name + strings.Repeat(" ", room-textwrap.Width(name)) + strings.TrimRight(lines[i], " ") + "\n")
		below := "kept by " + row[last-1]
		if row[last] != "" {
			below += ", added by " + row[last]
		}
		if i > 0 && row[last-1] != "" {
			b.WriteString(textwrap.Text("  ", "    ", below, columns))
		}
	}
	return b.String()
}

// align sets the first column and the last two to the left, and the numbers to the right.
func align(table [][]string) string {
	last := len(table[0]) - 1
	widths := make([]int, last)
	for _, row := range table {
		for i := range widths {
			widths[i] = max(widths[i], utf8.RuneCountInString(row[i]))
		}
	}
	widths[0], widths[last-1] = -widths[0], -widths[last-1]
	var b strings.Builder
	for _, row := range table {
		for i, width := range widths {
			fmt.Fprintf(&b, "%*s  ", width, row[i])
		}
		b.WriteString(row[last] + "\n")
	}
	return b.String()
}
