package configure

import (
	"bytes"
	"fmt"
	"io"
	"os"

	"github.com/qmgrd/qmgrd/cmd/internal/contexts"
	"github.com/qmgrd/qmgrd/cmd/internal/variables"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/flowdef/flowimport"
	"github.com/qmgrd/qmgrd/internal/mqsc/load"
)

// openFile opens a file, or standard input for "-".
func openFile(e *cli.Env, name string) (io.ReadCloser, error) {
	if name == "-" {
		return io.NopCloser(e.Stdin), nil
	}
	return os.Open(name)
}

// templates are the scripts of a command, before their variables are replaced.
type templates struct {
	vars    variables.Flags
	scripts []load.Script
	held    map[string][]byte // scripts that are no files, such as the sections of a flow's case

	projects map[string]*flowimport.Result // the toolkit projects among the files of a deployment
}

// read reads the variables, and the scripts in the files and folders.
func (t *templates) read(e *cli.Env, places []string) error {
	if err := t.vars.Load(); err != nil {
		return err
	}
	var pending []string // they are read together, so that the limit covers all
	flush := func() error {
		scripts, err := load.Read(pending, func(name string) (io.ReadCloser, error) { return openFile(e, name) })
		t.scripts, pending = append(t.scripts, scripts...), nil
		return err
	}
	for _, place := range places {
		text, held := t.held[place]
		if project := t.projects[place]; project != nil {
			text, held = []byte(project.Script()), true
		}
		if !held {
			pending = append(pending, place)
			continue
		}
		if err := flush(); err != nil {
			return err
		}
		t.scripts = append(t.scripts, load.Script{Name: place, Text: text})
	}
	if err := flush(); err != nil {
		return err
	}
	return load.CheckUsed(t.scripts, t.vars.AssignedNames())
}

// valuesFor returns the variables for a queue manager or a context.
func (t *templates) valuesFor(qm string) (variables.Values, error) {
	if !contexts.Selects(qm) {
		return t.vars.With(nil), nil
	}
	c, err := contexts.Load(qm)
	if err != nil {
		return nil, err
	}
	return t.vars.With(c.Vars), nil
}

// scriptsFor returns the scripts for a queue manager or a context.
func (t *templates) scriptsFor(e *cli.Env, qm string) (scripts []diff.Script, err error) {
	values, err := t.valuesFor(qm)
	if err != nil {
		return nil, err
	}
	room := load.MaxSize
	for _, script := range t.scripts {
		text, err := t.expand(e, script, values, room)
		if err != nil {
			return nil, err
		}
		scripts, room = append(scripts, diff.Script{Name: script.Name, Text: text}), room-len(text)
	}
	return scripts, nil
}

// expand returns a script of at most room bytes, with its variables replaced and its sources attached.
func (t *templates) expand(e *cli.Env, script load.Script, values variables.Values, room int) ([]byte, error) {
	if project := t.projects[script.Name]; project != nil {
		return project.ScriptWithSources(values)
	}
	report := func(err error) { fmt.Fprintf(e.Stderr, "%s: %s\n", script.Name, textfile.Escape(err.Error())) }
	text, err := load.ReadAtMost(load.Expand(script.Name, bytes.NewReader(script.Text), values, report), script.Name, room)
	if err == nil && len(bytes.TrimSpace(text)) == 0 { // such as a failed export, which must not pass a check for drift
		return nil, fmt.Errorf("%s: the script is empty", script.Name)
	}
	return text, err
}
