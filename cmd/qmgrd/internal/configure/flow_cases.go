package configure

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	textdiff "github.com/rogpeppe/go-internal/diff"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/flow/flowrun"
	"github.com/qmgrd/qmgrd/internal/flow/flowrun/casefile"
)

// coverOnly is the value of --cover without a file.
const coverOnly = "-"

// flowTest is one qmgrd flow test.
type flowTest struct {
	env          *cli.Env
	update       bool
	junit, cover string

	coverage flowrun.Coverage
	suite    junitSuite
	updated  int
}

type junitSuite struct {
	XMLName  xml.Name    `xml:"testsuite"`
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Errors   int         `xml:"errors,attr"` // cases that could not be read
	Cases    []junitCase `xml:"testcase"`
}

type junitCase struct {
	Name    string        `xml:"name,attr"`
	Class   string        `xml:"classname,attr"`
	Seconds string        `xml:"time,attr"`
	Failure *junitProblem `xml:"failure"`
	Error   *junitProblem `xml:"error"`
}

type junitProblem struct {
	Message string `xml:"message,attr"`
	Text    string `xml:",chardata"`
}

func flowTestCommand(e *cli.Env) *cobra.Command {
	t := &flowTest{env: e, suite: junitSuite{Name: "qmgrd flow test"}}
	c := &cobra.Command{
		Use:     "test PATH...",
		Short:   "run the saved cases of flows, and compare their results",
		Example: cli.Examples("qmgrd flow test tests", "qmgrd flow test tests --junit report.xml --cover"),
		Long: "Runs each case that qmgrd flow run --save has written. A PATH is a case, or a folder that is searched.\n" +
			"Exit codes: 0 all cases passed, 10 a case failed, 20 a case could not be read or a folder has none.",
		Args: cobra.MinimumNArgs(1),
		RunE: func(_ *cobra.Command, paths []string) error { return t.run(paths) },
	}
	c.Flags().BoolVar(&t.update, "update", false, "accept the new results, by rewriting the want sections")
	c.Flags().StringVar(&t.junit, "junit", "", "write a JUnit report to this `file`")
	c.Flags().StringVar(&t.cover, "cover", "", "list the ESQL lines and wires that no case reached; --cover=`FILE` also writes LCOV")
	c.Flags().Lookup("cover").NoOptDefVal = coverOnly
	return c
}

func isCaseFile(name string) bool { return strings.EqualFold(filepath.Ext(name), casefile.Extension) }

// findCases returns the files that are named, and the cases below the folders.
func findCases(paths []string) (cases []string, err error) {
	for _, root := range paths {
		info, err := os.Stat(root)
		if err != nil {
			return nil, err
		}
		if !info.IsDir() {
			cases = append(cases, filepath.Clean(root))
			continue
		}
		before := len(cases)
		err = fs.WalkDir(os.DirFS(root), ".", func(path string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() && isCaseFile(path) && entry.Name()[0] != '.' {
				cases = append(cases, filepath.Join(root, path))
			}
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("%s: %w", root, err)
		}
		if len(cases) == before {
			return nil, fmt.Errorf("%s has no case; write one with qmgrd flow run --save NAME%s", root, casefile.Extension)
		}
	}
	slices.Sort(cases)
	return slices.Compact(cases), nil
}

func loadCase(e *cli.Env, path string) (*flowRun, *casefile.Case, error) {
	data, err := readCaseFile(e, path)
	if err != nil {
		return nil, nil, err
	}
	c, err := casefile.Parse(data)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", path, err)
	}
	run := &flowRun{env: e, dir: filepath.Dir(path), sections: map[string][]byte{}}
	for _, section := range c.Sections {
		run.sections[section.Name] = section.Data
	}
	flags := pflag.NewFlagSet(path, pflag.ContinueOnError)
	run.addFlags(flags)
	for _, arg := range c.Args {
		name, value, _ := strings.Cut(arg, "=")
		if !strings.HasPrefix(arg, "-") {
			run.files = append(run.files, arg)
		} else if err := flags.Set(strings.TrimPrefix(name, "--"), value); err != nil {
			return nil, nil, fmt.Errorf("%s: %.200s: %w", path, arg, err)
		}
	}
	return run, c, nil
}

func (t *flowTest) run(paths []string) error {
	cases, err := findCases(paths)
	if err != nil {
		return err
	}
	for _, path := range cases {
		t.record(path)
	}
	s := &t.suite
	summary := fmt.Sprintf("Cases: %d. Passed: %d. Failed: %d.", s.Tests, s.Tests-s.Failures-s.Errors-t.updated, s.Failures+s.Errors)
	if t.update {
		summary += fmt.Sprintf(" Updated: %d.", t.updated)
	}
	if t.cover != "" {
		summary = strings.Join(append(t.coverage.Report(), summary), "\n")
	}
	fmt.Fprintln(t.env.Stdout, textfile.EscapeLines(summary))
	switch err := t.writeReports(); {
	case err != nil:
		return err
	case s.Errors > 0:
		return &cli.ExitError{Code: cli.ExitNothing}
	case s.Failures > 0:
		return &cli.ExitError{Code: cli.ExitRefused}
	}
	return nil
}

// record runs a case, and prints and counts its outcome.
func (t *flowTest) record(path string) {
	began := time.Now()
	failure, err := t.check(path)
	c := junitCase{Name: filepath.Base(path), Class: filepath.ToSlash(filepath.Dir(path)),
		Seconds: fmt.Sprintf("%.3f", time.Since(began).Seconds())}
	if err != nil {
		failure = &junitProblem{"it cannot be read", err.Error()}
		c.Error = failure
		t.suite.Errors++
	} else if failure != nil {
		c.Failure = failure
		t.suite.Failures++
	}
	if failure != nil {
		fmt.Fprint(t.env.Stdout, textfile.EscapeLines(fmt.Sprintf("FAIL %s: %s\n%s\n\n", path, failure.Message, failure.Text)))
	}
	t.suite.Tests, t.suite.Cases = t.suite.Tests+1, append(t.suite.Cases, c)
}

// check returns nil and no error if a case passes, or has been updated.
func (t *flowTest) check(path string) (*junitProblem, error) {
	run, c, err := loadCase(t.env, path)
	if err != nil {
		return nil, err
	}
	spec, err := run.spec()
	if err != nil {
		return nil, err
	}
	result := flowrun.Run(spec)
	t.coverage.Add(result.Coverage)
	switch got := result.Transcript(false); {
	case result.Err != nil:
		return &junitProblem{"the run has failed", result.Err.Error()}, nil
	case c.Matches(got):
		return nil, nil
	case t.update:
		return nil, t.rewrite(path, got)
	default:
		text := fmt.Sprintf("%sTo see the steps: qmgrd flow run %s --steps\nTo accept the result, add --update.",
			textdiff.Diff("want", []byte(c.Want), "got", []byte(got)), shellWord(path))
		return &junitProblem{"the result has changed", text}, nil
	}
}

var plainPath = lazy.Regexp(`^[\w./-]+$`)

// shellWord quotes a path for a command that the user may copy.
func shellWord(path string) string {
	if plainPath().MatchString(path) {
		return path
	}
	return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
}

func (t *flowTest) rewrite(path, want string) error {
	data, err := readCaseFile(t.env, path)
	if err == nil {
		data, err = casefile.Update(data, want)
	}
	if err == nil {
		err = os.WriteFile(path, data, 0o666)
	}
	if err == nil {
		t.updated++
		fmt.Fprintln(t.env.Stdout, "Updated", textfile.Escape(path))
	}
	return err
}

func (t *flowTest) writeReports() (err error) {
	if t.cover != "" && t.cover != coverOnly {
		var lcov bytes.Buffer
		t.coverage.WriteLCOV(&lcov)
		err = os.WriteFile(t.cover, lcov.Bytes(), 0o666)
	}
	if t.junit == "" {
		return err
	}
	report, marshalErr := xml.MarshalIndent(t.suite, "", "  ")
	return errors.Join(err, marshalErr, os.WriteFile(t.junit, []byte(xml.Header+string(report)+"\n"), 0o666))
}
