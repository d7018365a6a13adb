package configure

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/flowdef/flowimport"
)

// FlowCommand returns qmgrd flow.
func FlowCommand(e *cli.Env) *cobra.Command {
	c := &cobra.Command{Use: "flow", Short: "check, run, test, deploy, import and draw message flows"}
	c.AddCommand(flowCheckCommand(e), flowRunCommand(e), flowTestCommand(e), flowDeployCommand(e), flowImportCommand(e), flowDrawCommand(e))
	return c
}

func flowCheckCommand(e *cli.Env) *cobra.Command {
	var files templates
	c := &cobra.Command{
		Use:     "check PATH...",
		Short:   "check ESQL and flow files without a queue manager",
		Example: cli.Examples("qmgrd flow check booking.esql"),
		Long: "Checks .esql, .msgflow, .subflow and .mqsc files, folders, and .zip and .bar archives.\n" +
			"Prints each problem as file:line:column. Exit codes: 0 no errors, 10 errors, 20 the input could not be read.",
		Args: cobra.MinimumNArgs(1),
		RunE: func(_ *cobra.Command, paths []string) error {
			problems, count, err := checkFlows(e, &files, paths)
			if err != nil {
				return err
			}
			err = reportProblems(e.Stdout, problems)
			fmt.Fprintf(e.Stdout, "Files checked: %d. Errors: %d. Warnings: %d.\n", count, problems.Errors(),
				len(problems)-problems.Errors())
			return err
		},
	}
	cli.VariableFlags(c, &files.vars)
	return c
}

// checkFlows returns the problems of the files, and how many it has checked.
func checkFlows(e *cli.Env, files *templates, paths []string) (problems flowimport.Problems, count int, err error) {
	scripts := slices.DeleteFunc(slices.Clone(paths), func(path string) bool {
		return !flowimport.IsScript(path) && !flowimport.IsScriptFolder(path)
	})
	if err := files.read(e, scripts); err != nil {
		return nil, 0, err
	}
	values := files.vars.With(nil)
	leftovers, err := files.leftovers(values)
	if err != nil {
		return nil, 0, err
	}
	problems, count, err = flowimport.Check(files.scripts, values, slices.DeleteFunc(slices.Clone(paths), flowimport.IsScript)...)
	return append(leftovers, problems...), count, err
}

func flowImportCommand(e *cli.Env) *cobra.Command {
	var dir string
	c := &cobra.Command{
		Use:     "import PATH",
		Short:   "convert an IBM toolkit project to an MQSC script",
		Example: cli.Examples("qmgrd flow import Booking.zip -o booking", "runmqsc -f booking/flows.mqsc QM1"),
		Long: "Converts a .msgflow file, a project folder, an interchange .zip or a source .bar to flows.mqsc and ESQL files.\n" +
			"Exit codes: 0 all flows imported, 10 some were left out, 20 the input could not be read.",
		Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error { return importFlows(e, args[0], dir) },
	}
	c.Flags().StringVarP(&dir, "output", "o", "", "`directory` to write to (required)")
	_ = c.MarkFlagRequired("output") // fails only for an undefined flag
	return c
}

func importFlows(e *cli.Env, path, dir string) error {
	result, err := flowimport.Import(path)
	if err != nil {
		return err
	}
	if err := result.Write(dir); err != nil {
		return err
	}
	err = reportProblems(e.Stderr, result.Problems)
	for _, f := range result.LeftOut {
		fmt.Fprintf(e.Stdout, "Left out flow %s.\n", f.Name)
	}
	for _, f := range result.Imported {
		fmt.Fprintf(e.Stdout, "Imported flow %s.\n", f.Name)
	}
	if len(result.Imported) > 0 {
		options := "-f " + filepath.Join(dir, flowimport.ScriptName)
		for _, name := range result.Variables() {
			options += " --var " + name + "=VALUE"
		}
		fmt.Fprintf(e.Stdout, "To define and start the flows: runmqsc %s QMGR\n", options)
	}
	fmt.Fprintln(e.Stdout, strings.Join(result.Summary(), "\n"))
	return err
}

// reportProblems prints problems and returns exit code 10 if any is an error.
func reportProblems(w io.Writer, problems flowimport.Problems) error {
	for _, p := range problems {
		fmt.Fprintln(w, p)
	}
	if problems.Errors() > 0 {
		return &cli.ExitError{Code: cli.ExitRefused}
	}
	return nil
}
