package main

import (
	"regexp"
	"strings"
)

var (
	roff        = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`)
	helpHeading = regexp.MustCompile(`^([A-Z][A-Za-z ]+):$`)
	helpUsage   = regexp.MustCompile(`(?ms)^[Uu]sage:\s+(.*?)\n\n`)
	helpItem    = regexp.MustCompile(`^ {2,6}(\S.*?)  +(\S.*)`)
)

// manSections turns a command's help into the SYNOPSIS, the DESCRIPTION and a section for each heading.
func manSections(help string) string {
	var b strings.Builder
	text := func(macro, line string) { b.WriteString(macro + `\&` + roff.Replace(strings.TrimSpace(line)) + "\n") }
	if m := helpUsage.FindStringSubmatch(help); m != nil {
		b.WriteString(".SH SYNOPSIS\n")
		for line := range strings.Lines(m[1]) {
			text(".br\n", line)
		}
		help = strings.Replace(help, m[0], "", 1)
	}
	b.WriteString(".SH DESCRIPTION\n")
	var heading, pending string // pending begins a paragraph, if text follows
	for line := range strings.SplitSeq(strings.TrimSpace(help), "\n") {
		if m := helpHeading.FindStringSubmatch(line); m != nil {
			heading = m[1]
			b.WriteString(".SH " + strings.ToUpper(heading) + "\n")
		} else if line == "" {
			pending = ".PP\n"
			continue
		} else if heading == "Examples" {
			text(".br\n", line)
		} else if m := helpItem.FindStringSubmatch(line); m != nil {
			text(".TP\n.B ", m[1])
			text("", m[2])
		} else {
			text(pending, line)
		}
		pending = ""
	}
	return b.String()
}

// purposeOf returns the line after an MQ command's usage, in the style of a NAME section.
func purposeOf(help string) string {
	_, rest, _ := strings.Cut(help, "\n\n")
	purpose, _, _ := strings.Cut(rest, ".\n\n")
	return strings.ToLower(purpose[:1]) + purpose[1:]
}
