package configure

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/qmgrd/qmgrd/cmd/internal/variables"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/export"
	"github.com/qmgrd/qmgrd/internal/flowdef/flowimport"
)

// readDeployment returns the scripts for a queue manager or a context, with their sources. It converts each toolkit project to a script.
func (t *templates) readDeployment(e *cli.Env, qm string, names []string) ([]diff.Script, error) {
	for _, name := range names {
		if strings.EqualFold(filepath.Ext(name), ".esql") {
			return nil, fmt.Errorf("%s: name the script that has this file in DEFINE ESQL, or its project folder", name)
		}
	}
	t.projects = map[string]*flowimport.Result{}
	for _, name := range names {
		if _, held := t.held[name]; held || !flowimport.IsProject(name) {
			continue
		}
		result, err := flowimport.Import(name)
		if err != nil {
			return nil, err
		}
		if err := refuseErrors(e, result.Problems); err != nil {
			return nil, err
		}
		t.projects[name] = result
	}
	if err := t.read(e, names); err != nil {
		return nil, err
	}
	values, err := t.valuesFor(qm)
	if err != nil {
		return nil, err
	}
	problems, err := t.leftovers(values)
	if err == nil {
		err = refuseErrors(e, problems)
	}
	if err != nil {
		return nil, err
	}
	return t.scriptsFor(e, qm)
}

// refuseErrors prints the problems of a deployment's files, and returns exit code 10 if any is an error.
func refuseErrors(e *cli.Env, problems flowimport.Problems) error {
	err := reportProblems(e.Stderr, problems)
	if err != nil {
		fmt.Fprintln(e.Stdout, "Nothing was changed.")
	}
	return err
}

// leftovers returns a problem for each +NAME+ that has no value, by the rules of apply. A project checks its own variables.
func (t *templates) leftovers(values variables.Values) (problems flowimport.Problems, err error) {
	for _, script := range t.scripts {
		if t.projects[script.Name] != nil {
			continue
		}
		found, err := script.Leftovers(values, nil)
		if err != nil {
			return nil, err
		}
		isExport := export.ReadHeader(script.Text).QueueManager != ""
		for _, l := range found {
			l.Refused = l.Refused && !isExport
			problems = append(problems, flowimport.Problem{Position: flowimport.Position{File: script.Name, Line: l.Line, Column: l.Column},
				Warning: !l.Refused, Text: l.String()})
		}
	}
	return problems, nil
}
