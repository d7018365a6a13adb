package main

import (
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
)

func linksCommand(e *cli.Env) *cobra.Command {
	var prefix bool
	cmd := &cobra.Command{Use: "links DIR", Short: "create links named after the MQ commands in a directory",
		Example: cli.Examples("qmgrd links ~/.local/bin"),
		Args:    cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if prefix {
				return linkPrefix(e, args[0])
			}
			return e.Links(args[0])
		}}
	cmd.Flags().BoolVar(&prefix, "prefix", false, "create the layout of /opt/mqm in DIR: bin with setmqenv, and samp/bin")
	return cmd
}

const setmqenvHeading = "# Written by qmgrd links. Read this file with the shell's dot command.\n"

// setmqenv is the script for /opt/mqm, which the image uses unchanged.
//
//go:embed setmqenv.sh
var setmqenv string

// linkPrefix creates IBM's layout in a directory such as /opt/mqm: bin with setmqenv, and samp/bin. It refuses an installation of IBM MQ.
func linkPrefix(e *cli.Env, prefix string) error {
	prefix, err := filepath.Abs(prefix)
	if err != nil {
		return err
	}
	bin, samples := filepath.Join(prefix, "bin"), filepath.Join(prefix, "samp", "bin")
	script := filepath.Join(bin, "setmqenv")
	if _, err := os.Lstat(script); !errors.Is(err, fs.ErrNotExist) {
		if old, _ := os.ReadFile(script); !strings.HasPrefix(string(old), setmqenvHeading) {
			return fmt.Errorf("%s was not written by qmgrd; nothing was changed", script)
		}
	}
	if _, err := os.Lstat(samples); !errors.Is(err, fs.ErrNotExist) {
		if target, _ := os.Readlink(samples); target != "../bin" {
			return fmt.Errorf("%s was not created by qmgrd; nothing was changed", samples)
		}
	}
	if err := e.Links(bin); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(samples), 0o755); err != nil {
		return err
	}
	if err := os.Symlink("../bin", samples); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return os.WriteFile(script, []byte(strings.Replace(setmqenv, "/opt/mqm", cli.ShellQuote(prefix), 1)), 0o644)
}
