// Package guide reads the code blocks of the manual, for tests that run them as printed. docs/internals/testing.md has the markup.
package guide

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Block is a fenced code block.
type Block struct {
	Place    string // page and line
	Language string
	Options  map[string]string // the NAME=VALUE words after the language
	Text     string
	Output   string // the text block that shows what the commands print
}

// IsCommand reports whether a reader types the block.
func (b Block) IsCommand() bool { return b.Language == "sh" || b.Language == "mqsc" }

var (
	listings = []string{"ini", "yaml", "go", "java", "python", "js", "csharp", "xml", "sql", "listing", "diagram"}
	options  = []string{"on", "stdin", "exit", "needs"}

	// exemptions are the values of needs, each with the commands that justify it.
	exemptions = map[string]*regexp.Regexp{
		"systemd":   regexp.MustCompile(`\bsystemctl `),
		"container": regexp.MustCompile(`\b(docker|kubectl) `),
		"ibm":       regexp.MustCompile(`\b(dmpmqcfg|dmpmqmsg|runmqakm) `),
	}
	command = regexp.MustCompile(`(?m)^(\w*\$ |(qmgrd|(crt|str|end|dlt|dsp|dmp|set|run|rsv)mq\w*|sudo|make|curl|echo|openssl|docker|kubectl) |export \w+=|` +
		`(DEFINE|ALTER|DISPLAY|DELETE|CLEAR|SET|START|STOP|REFRESH|RESET|RESOLVE|PING) )`)
	placeholder = regexp.MustCompile(`<[a-z]+>`)
)

// Parse returns the blocks of a page. It refuses any block that could hide a command from the tests.
func Parse(name, page string) ([]Block, error) {
	var blocks []Block
	var open *Block
	var previous, exempted string // the line before, and the exemption that this section has justified
	for i, line := range strings.Split(page, "\n") {
		place := fmt.Sprintf("%s:%d", name, i+1)
		var err error
		switch {
		case open != nil && line != "```":
			open.Text += line + "\n"
		case open != nil:
			blocks, err = add(blocks, *open, exempted)
			place, exempted, open = open.Place, open.Options["needs"], nil
		case strings.HasPrefix(line, "```"):
			open, err = begin(place, line)
		case strings.HasPrefix(line, "#"):
			exempted = ""
		case previous == "" && (strings.HasPrefix(line, "    ") || strings.HasPrefix(line, "\t")),
			strings.HasPrefix(strings.TrimSpace(line), "```"), strings.HasPrefix(line, "~~~"):
			err = fmt.Errorf("a block needs a fence of backticks at the margin")
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", place, err)
		}
		previous = line
	}
	if open != nil {
		return nil, fmt.Errorf("%s: the block does not end", open.Place)
	}
	return blocks, nil
}

func begin(place, fence string) (*Block, error) {
	language, words, _ := strings.Cut(strings.TrimPrefix(fence, "```"), " ")
	b := &Block{Place: place, Language: language, Options: map[string]string{}}
	for word := range strings.FieldsSeq(words) {
		name, value, _ := strings.Cut(word, "=")
		if !slices.Contains(options, name) || value == "" || !b.IsCommand() {
			return nil, fmt.Errorf("unknown option %q", word)
		}
		b.Options[name] = value
	}
	return b, nil
}

func add(blocks []Block, b Block, exempted string) ([]Block, error) {
	switch needs := b.Options["needs"]; {
	case b.IsCommand():
		if needs != "" && needs != exempted && (exemptions[needs] == nil || !exemptions[needs].MatchString(b.Text)) {
			return nil, fmt.Errorf("no command justifies needs=%s", needs)
		}
	case b.Language == "syntax":
		for line := range strings.Lines(b.Text) {
			if !placeholder.MatchString(line) {
				return nil, fmt.Errorf("%q has no <placeholder>, so it is a command", line)
			}
		}
	case command.MatchString(b.Text):
		return nil, fmt.Errorf("a command is in a block that is neither sh nor mqsc")
	case b.Language == "text":
		last := len(blocks) - 1
		if last < 0 || !blocks[last].IsCommand() || blocks[last].Output != "" {
			return nil, fmt.Errorf("the output follows no command")
		}
		blocks[last].Output = b.Text
		return blocks, nil
	case !slices.Contains(listings, b.Language):
		return nil, fmt.Errorf("unknown language %q", b.Language)
	}
	return append(blocks, b), nil
}

// Root returns the repository's directory.
func Root(t testing.TB) string {
	dir, err := os.Getwd()
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
	}
	t.Fatalf("the test runs outside the repository: %v", err)
	return ""
}

// Read returns the blocks of a page, named relative to docs.
func Read(t testing.TB, name string) []Block {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(Root(t), "docs", name))
	if err != nil {
		t.Fatal(err)
	}
	blocks, err := Parse(name, string(page))
	if err != nil {
		t.Fatal(err)
	}
	return blocks
}

// Find returns the first block of a page that contains a text.
func Find(t testing.TB, name, text string) string {
	t.Helper()
	for _, b := range Read(t, name) {
		if strings.Contains(b.Text, text) {
			return b.Text
		}
	}
	t.Fatalf("%s has no block with %q", name, text)
	return ""
}
