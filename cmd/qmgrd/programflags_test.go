package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The page of commands names every flag of the MQ names in the column that says what it does.
func TestCommandFlagsAreDocumented(t *testing.T) {
	page, err := os.ReadFile("../../internal/mqsc/attr/effects/prose/commands.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := map[string][]string{}
	for _, l := range strings.Split(string(page), "\n") {
		if c := strings.Split(strings.ReplaceAll(l, `\|`, "/"), "|"); len(c) == 6 {
			for _, name := range strings.Split(c[1], ",") {
				rows[strings.TrimSpace(name)] = c
			}
		}
	}
	notCompared := strings.Fields("amqsstop runmqtmc runmqtrm runmqdlq strmqcsv endmqcsv")
	for _, program := range programs {
		name, flags := program.Name, program.Flags
		if len(flags) == 0 || slices.Contains(notCompared, name) {
			continue
		}
		c := rows[name]
		if c == nil {
			t.Errorf("no row for %s", name)
			continue
		}
		for _, f := range flags {
			col := 2
			switch {
			case f.Refused != "":
				col = 4
			case f.Ignored:
				col = 3
			case name == "dspmqaut" && f.Name == "-remove": // only setmqaut uses it
			case !regexp.MustCompile(`(?m)^  (\S.*, )?` + f.Name + `[ ,]`).MatchString(program.Help):
				t.Errorf("the help does not explain %s %s", name, f.Name)
			}
			flag := "`" + f.Name
			if !strings.Contains(c[col], flag+"`") && !strings.Contains(c[col], flag+" ") {
				t.Errorf("%s %s is not in column %d: %s", name, f.Name, col, c[col])
			}
		}
	}
	for _, program := range programs {
		name := program.Name
		if program.Usage == "" {
			t.Errorf("%s has no usage", name)
		}
		if !regexp.MustCompile(`^[A-Z].*\.\n\n`).MatchString(program.Help) {
			t.Errorf("the help does not begin with the purpose of %s", name)
		}
	}
}
