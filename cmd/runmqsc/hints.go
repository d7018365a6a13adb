package main

// Hints after a command that has not found its object.

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/textwrap"
	"github.com/qmgrd/qmgrd/internal/mqsc"
)

var namedObject = regexp.MustCompile(`^(\s*\w+\s+\w+\s*\()\s*(?:'([^']+)'|([^'()\s]+))\s*\)`)

const (
	foldedHint   = "Names without quotes are folded to upper case."
	wildcardHint = "In a topic string, # matches any number of levels, and + one."
)

// hintName says how to write the name in a failed command, if its object exists under another spelling.
func (s *session) hintName(command string) {
	m := namedObject.FindStringSubmatch(command)
	if m == nil {
		return
	}
	object, typed, name := mqsc.Complete(m[1]).Names, m[2]+m[3], m[2]+strings.ToUpper(m[3])
	other, why := "", foldedHint
	switch isTopic := listedBy[object] == "TPSTATUS"; {
	case isTopic && strings.Contains(name, "*"):
		other, why = s.otherPattern(object, name, asTopicPattern(typed)), wildcardHint
	case isTopic && strings.ContainsAny(name, "#+"), !isTopic && strings.HasSuffix(name, "*"):
		other = s.otherPattern(object, name, typed)
	default:
		other = s.otherCase(object, name)
	}
	if other != "" {
		fmt.Fprint(s.err, textwrap.Each("Did you mean "+spell(other, needsQuotes(strings.TrimSuffix(other, "*")))+"? "+why, s.width()))
	}
}

// hintTables says once, at a terminal, why replies through a channel or a gateway are not tables.
func (s *session) hintTables() {
	if _, err := s.direct("table"); err != nil && !s.tablesHint && !s.f.verify && s.screen() != nil {
		s.tablesHint = true
		fmt.Fprint(s.err, textwrap.Each("runmqsc: "+err.Error(), s.width()))
	}
}

// asTopicPattern replaces each level that has an asterisk with a wildcard.
func asTopicPattern(topic string) string {
	levels := strings.Split(topic, "/")
	for i, level := range levels {
		if strings.Contains(level, "*") {
			levels[i] = map[bool]string{false: "+", true: "#"}[i == len(levels)-1]
		}
	}
	return strings.Join(levels, "/")
}

// otherPattern returns a spelling of meant that matches something, or "" if there is none or the pattern that was sent does.
func (s *session) otherPattern(object, sent, meant string) string {
	for _, pattern := range slices.Compact([]string{sent, meant, strings.ToUpper(meant), strings.ToLower(meant)}) {
		switch {
		case len(s.displayNames(context.Background(), object, pattern, mqsc.NameQuery{}).Names) == 0:
		case pattern == sent:
			return ""
		default:
			return pattern
		}
	}
	return ""
}

// otherCase returns the name of an object that differs only in case, or "" if there is none or the name exists.
func (s *session) otherCase(object, name string) string {
	first := string([]rune(name)[:1])
	patterns := []string{strings.ToUpper(first) + "*", strings.ToLower(first) + "*"}
	if listedBy[object] == "TPSTATUS" {
		parent := name[:strings.LastIndexByte(name, '/')+1]
		patterns = slices.Compact([]string{parent + "+", strings.ToLower(parent) + "+"})
	}
	var others []string
	for _, pattern := range patterns {
		others = append(others, s.displayNames(context.Background(), object, pattern, mqsc.NameQuery{Prefix: name, AnyCase: true}).Names...)
	}
	if len(others) == 0 || slices.Contains(others, name) {
		return ""
	}
	return others[len(others)-1]
}
