package main

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
)

const repeated = " is repeated with a different value"

func TestNoCommandDropsAFlagValue(t *testing.T) {
	r := &remoteRig{t: t, data: t.TempDir(), home: t.TempDir()}
	t.Chdir(r.home)
	t.Setenv("HOME", r.home)
	t.Setenv("QMGRD_DATA", r.data)
	values, checked := map[string][2]string{"bool": {"true", "false"}, "duration": {"1s", "2s"}}, 0
	var visit func(*cobra.Command)
	visit = func(c *cobra.Command) {
		for _, sub := range c.Commands() {
			visit(sub)
		}
		if c.DisableFlagParsing || c.HasSubCommands() {
			return
		}
		line := strings.Fields(c.CommandPath())
		for range 4 { // as many arguments as it needs
			if c.ValidateArgs(line[len(strings.Fields(c.CommandPath())):]) != nil {
				line = append(line, "?")
			}
		}
		check := func(f *pflag.Flag) {
			if _, isList := f.Value.(pflag.SliceValue); isList {
				return
			}
			pair, known := values[f.Value.Type()]
			if !known {
				pair = [2]string{"1", "2"}
			}
			var stderr strings.Builder
			args := slices.Concat(line, []string{"--" + f.Name + "=" + pair[0], "--" + f.Name + "=" + pair[1]})
			code := run(t.Context(), args, strings.NewReader(""), io.Discard, &stderr)
			if code != cli.ExitNothing || !strings.Contains(stderr.String(), "--"+f.Name+repeated) {
				t.Fatalf("%v: exit code %d, %s", args, code, &stderr)
			}
			checked++
		}
		c.InheritedFlags().VisitAll(check)
		c.LocalFlags().VisitAll(check)
	}
	root := newRoot(&cli.Env{})
	nameArgs(root)
	visit(root)
	if checked < 100 {
		t.Errorf("only %d flags were checked", checked)
	}
}

func TestNoMQProgramDropsAFlagValue(t *testing.T) {
	for _, program := range programs {
		for _, f := range program.Flags {
			if !f.HasValue || f.Repeats || f.Ignored || f.Refused != "" {
				continue
			}
			_, err := program.Parse(&cli.Env{Stderr: io.Discard}, []string{f.Name, "a", f.Name, "b"})
			if err == nil || !strings.Contains(err.Error(), f.Name+repeated) {
				t.Errorf("%s %s: %v", program.Name, f.Name, err)
			}
		}
	}
	r := &remoteRig{t: t, data: t.TempDir(), home: t.TempDir()}
	got := r.run("runmqakm -keydb -create -db key.kdb -pw first-secret -pw second-secret", "")
	if got.code == 0 || !strings.Contains(got.stderr, "-pw"+repeated) || strings.Contains(got.stderr, "-secret") {
		t.Error(got)
	}
}
