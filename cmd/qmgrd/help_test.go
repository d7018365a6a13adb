package main

import (
	"regexp"
	"testing"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
)

func TestHelpTextsNameOnlyPagesOfTheProgram(t *testing.T) {
	var texts string
	var collect func(*cobra.Command)
	collect = func(c *cobra.Command) {
		texts += c.Long + "\n" + c.Example + "\n"
		for _, sub := range c.Commands() {
			collect(sub)
		}
	}
	collect(newRoot(&cli.Env{}))
	for _, program := range programs {
		texts += program.Help + "\n"
	}
	named := regexp.MustCompile(`qmgrd help ([a-z][a-z#/-]+)`).FindAllStringSubmatch(texts, -1)
	for _, m := range named {
		if _, found := cli.Manual().Page(m[1]); !found {
			t.Errorf("%s is not a page", m[0])
		}
	}
	if len(named) == 0 {
		t.Error("no help text names a page")
	}
}
