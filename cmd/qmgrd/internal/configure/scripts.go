package configure

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/internal/contexts"
	"github.com/qmgrd/qmgrd/cmd/internal/variables"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/flowdef/flowimport"
	"github.com/qmgrd/qmgrd/internal/mqsc"
)

var errScriptsTooLarge = fmt.Errorf("the scripts are larger than %d MiB", diff.MaxInput>>20)

// readScripts reads the files of one request.
func readScripts(e *cli.Env, files []string, read func(e *cli.Env, name string, room int) ([]byte, error)) ([]diff.Script, error) {
	var scripts []diff.Script
	room := diff.MaxInput
	for _, name := range files {
		text, err := read(e, name, room)
		if err != nil {
			return nil, err
		}
		scripts, room = append(scripts, diff.Script{Name: name, Text: text}), room-len(text)
	}
	return scripts, nil
}

// readFile reads at most room bytes from a file, or from standard input for "-".
func readFile(e *cli.Env, name string, room int) ([]byte, error) {
	if name == "-" {
		return readAtMost(e.Stdin, name, room)
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readAtMost(f, name, room)
}

func readAtMost(in io.Reader, name string, room int) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(in, int64(room)+1))
	if len(text) > room {
		err = errScriptsTooLarge
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}

// withSources returns a script of at most room bytes, with the files that it names in SRCFILE.
func withSources(e *cli.Env, in io.Reader, name string, room int) ([]byte, error) {
	report := func(err error) { fmt.Fprintf(e.Stderr, "%s: %s\n", name, textfile.Escape(err.Error())) }
	text, err := readAtMost(mqsc.AttachSources(in, paths.OpenBeside(name), report), name, room)
	if err == nil && len(bytes.TrimSpace(text)) == 0 { // such as a failed export, which must not pass a check for drift
		return nil, fmt.Errorf("%s: the script is empty", name)
	}
	return text, err
}

// templates are the files of diff and apply, before their variables are replaced.
type templates struct {
	vars  variables.Flags
	names []string
	texts map[string][]byte
	held  map[string][]byte // scripts that are no files, such as the sections of a flow's case

	projects map[string]*flowimport.Result // the toolkit projects among the files of a deployment
}

func variableFlags(c *cobra.Command, f *variables.Flags) {
	c.Flags().StringArrayVar(&f.Assignments, "var", nil, "replace +NAME+ in the scripts: `NAME=VALUE`; may be repeated")
	c.Flags().StringArrayVar(&f.Files, "var-file", nil, "`file` with a NAME=VALUE on each line; may be repeated")
}

func (t *templates) read(e *cli.Env, names []string) error {
	if err := t.vars.Load(); err != nil {
		return err
	}
	files, err := readScripts(e, names, func(e *cli.Env, name string, room int) ([]byte, error) {
		if text, held := t.held[name]; held {
			return text, nil
		}
		if project := t.projects[name]; project != nil {
			return []byte(project.Script()), nil
		}
		return readFile(e, name, room)
	})
	t.names, t.texts = names, map[string][]byte{}
	for _, file := range files {
		t.texts[file.Name] = file.Text
	}
	if err != nil {
		return err
	}
	return t.checkAllUsed()
}

// checkAllUsed refuses a --var that no file uses, because one of the two has a mistyped name.
func (t *templates) checkAllUsed() error {
	unused := slices.Sorted(maps.Keys(t.vars.Assigned))
	for _, file := range t.names {
		if len(unused) == 0 {
			break
		}
		used, err := mqsc.Variables(bytes.NewReader(t.texts[file]))
		if err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		unused = slices.DeleteFunc(unused, func(name string) bool { return used[name] })
	}
	if len(unused) > 0 {
		return fmt.Errorf("--var %s: no file uses +%[1]s+; correct the name, or leave it out", unused[0])
	}
	return nil
}

// scriptsFor returns the scripts for a queue manager or a context.
func (t *templates) scriptsFor(e *cli.Env, qm string) ([]diff.Script, error) {
	var own variables.Values
	if contexts.Selects(qm) {
		c, err := contexts.Load(qm)
		if err != nil {
			return nil, err
		}
		own = c.Vars
	}
	return readScripts(e, t.names, func(e *cli.Env, name string, room int) ([]byte, error) {
		if project := t.projects[name]; project != nil {
			return project.ScriptWithSources(t.vars.With(own))
		}
		return withSources(e, mqsc.Substitute(bytes.NewReader(t.texts[name]), t.vars.With(own)), name, room)
	})
}
