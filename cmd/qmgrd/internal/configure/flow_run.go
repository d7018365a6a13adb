package configure

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/flow/flowrun"
	"github.com/qmgrd/qmgrd/internal/flow/flowrun/casefile"
)

var stepLevels = map[string]flowrun.Steps{"": flowrun.NoSteps, "nodes": flowrun.NodeSteps, "esql": flowrun.ESQLSteps}

func flowRunCommand(e *cli.Env) *cobra.Command {
	var steps, save string
	run := &flowRun{env: e}
	c := &cobra.Command{
		Use:   "run FILE...",
		Short: "run flows without a queue manager, and print what they put",
		Example: cli.Examples("qmgrd flow run quote.mqsc --put QUOTE.IN=order.json --reply QUOTE.AIR=air.xml,after=3s",
			"qmgrd flow run quote.esql --module Ask --put IN=order.json --steps=esql", "qmgrd flow run tests/late.txtar --steps"),
		Long: "Runs the flows in memory, with canned back ends and virtual time. qmgrd help flow-testing is the guide.\n" +
			"A FILE is an MQSC script, anything that qmgrd flow import reads, or one case of qmgrd flow test.\n" +
			"Exit codes: 0 the flows ran, 10 a definition was refused or a flow did not end, 20 the input could not be read.",
		Args: cobra.MinimumNArgs(1),
		RunE: func(_ *cobra.Command, files []string) (err error) {
			level, known := stepLevels[steps]
			isCase := slices.ContainsFunc(files, isCaseFile)
			switch run.files = files; {
			case !known:
				return errors.New("write --steps or --steps=esql")
			case save != "" && (steps != "" || filepath.Ext(save) != casefile.Extension):
				return errors.New("--save needs a name that ends in " + casefile.Extension + ", and no --steps")
			case isCase && (len(files) > 1 || len(run.options) > 0 || save != ""):
				return errors.New("a case has its own files and options; add only --steps")
			case isCase:
				run, _, err = loadCase(e, files[0])
			}
			if err != nil {
				return err
			}
			return run.print(level, save)
		},
	}
	run.addFlags(c.Flags())
	c.Flags().StringVar(&steps, "steps", "", "show what each node changes, or with --steps=esql each statement")
	c.Flags().Lookup("steps").NoOptDefVal = "nodes"
	c.Flags().StringVar(&save, "save", "", "write the run as a new `CASE.txtar` for qmgrd flow test")
	return c
}

// runOptions are the flags of flow run that a case can have.
var runOptions = []struct {
	name, usage string
	repeats     bool
}{
	{"put", "put a persistent request, whose answer arrives on " + flowrun.ReplyQueue + ": `QUEUE=FILE[,at=5s]`", true},
	{"replay", "put the messages that qmgrd browse --json --raw has printed: `QUEUE=FILE[,at=5s]`", true},
	{"post", "send a web request: `PATH=FILE[,at=5s]`", true},
	{"reply", "answer requests: `QUEUE=FILE[,after=3s]`, or URL=FILE[,after=3s][,status=503]; " +
		"several answer in turn, and the last repeats", true},
	{"silent", "leave a request to this `QUEUE` or URL unanswered; takes turns with --reply", true},
	{"refuse", "refuse the connection of a call to this `URL`; takes turns with --reply", true},
	{"module", "run the module with this `NAME` from .esql files, in a flow that reads queue IN", false},
	{"domain", "with --module, the `DOMAIN` of the input (default JSON or XMLNSC if the first message looks so, else BLOB)", false},
	{"now", "the `TIME` at the start, such as 2026-07-01T09:00:00+02:00 (default 2000-01-01 UTC)", false},
	{"for", "run for this `DURATION` (default until 16m after the last input, reply or deadline)", false},
	{"mask", "replace the matches of this `REGEXP` in the transcript", true},
	{"qmgr", "the `NAME` of the queue manager (default QM1)", false},
	{"env", "set an environment variable for the flows: `NAME=VALUE`", true},
	{"var", "replace +NAME+ in the scripts: `NAME=VALUE`", true},
	{"var-file", "`file` with a NAME=VALUE on each line", true},
}

// runOption is one use of a flag.
type runOption struct{ name, value string }

// optionValue is a pflag.Value that keeps the uses of all flags in one list, because their order matters.
type optionValue struct {
	run     *flowRun
	name    string
	repeats bool
}

func (v optionValue) String() string { return "" }

func (v optionValue) Type() string { return "string" }

func (v optionValue) Set(value string) error {
	if value == "" {
		return errors.New("it needs a value")
	}
	if !v.repeats && slices.ContainsFunc(v.run.options, func(o runOption) bool { return o.name == v.name }) {
		return errors.New("give it only once")
	}
	v.run.options = append(v.run.options, runOption{v.name, value})
	return nil
}

// listValue tells cli.RefuseRepeats that an optionValue checks its own repetitions. Nothing calls the methods of pflag.SliceValue.
type listValue struct {
	optionValue
	pflag.SliceValue
}

func (r *flowRun) addFlags(flags *pflag.FlagSet) {
	for _, o := range runOptions {
		flags.Var(listValue{optionValue: optionValue{r, o.name, o.repeats}}, o.name, o.usage)
	}
}

// print runs the flows, prints the transcript, and saves it as a case unless save is blank.
func (r *flowRun) print(steps flowrun.Steps, save string) error {
	spec, err := r.spec()
	if err != nil {
		return err
	}
	spec.Steps = steps
	result := flowrun.Run(spec)
	if errors.Is(result.Err, flowrun.ErrNoInput) {
		return result.Err
	}
	for _, note := range result.Notes {
		fmt.Fprintln(r.env.Stderr, textfile.Escape(note))
	}
	fmt.Fprint(r.env.Stdout, result.Transcript(true))
	if result.Err != nil {
		return cli.WithCode(cli.ExitRefused, result.Err)
	}
	if save == "" {
		return nil
	}
	return r.save(save, result.Transcript(false))
}

// save writes a case that holds the messages, and names the scripts by relative paths.
func (r *flowRun) save(path, transcript string) error {
	c := casefile.Case{Comment: "Saved by qmgrd flow run. Say here what this case shows.", Want: transcript}
	for _, file := range r.files {
		relative, err := relativeTo(filepath.Dir(path), file)
		if err != nil {
			return err
		}
		c.Args = append(c.Args, relative)
	}
	sections := map[string]string{} // by file
	for _, o := range r.options {
		switch m, err := parseMessageOption(o); {
		case o.name == "var-file":
			if o.value, err = relativeTo(filepath.Dir(path), o.value); err != nil {
				return err
			}
		case err == nil:
			if sections[m.file] == "" {
				sections[m.file] = fmt.Sprintf("%s%d", o.name, len(sections)+1)
				c.Sections = append(c.Sections, casefile.Section{Name: sections[m.file], Data: r.bodies[m.file]})
			}
			o.value = m.target + "=" + sections[m.file] + m.suffix
		}
		c.Args = append(c.Args, "--"+o.name+"="+o.value)
	}
	data, err := c.Format()
	if err == nil {
		err = createFile(path, data)
	}
	if err == nil && slices.ContainsFunc(r.options, func(o runOption) bool { return o.name == "replay" }) {
		fmt.Fprintf(r.env.Stderr, "%s holds real messages. Check them for personal data and secrets before you share it.\n", path)
	}
	return err
}

// relativeTo returns the path that leads from a folder to a file, with forward slashes.
func relativeTo(dir, file string) (string, error) {
	if file == "-" {
		return "", errors.New("a case cannot name standard input; put the script in a file")
	}
	from, fromErr := filepath.Abs(dir)
	to, toErr := filepath.Abs(file)
	relative, err := filepath.Rel(from, to)
	if strings.HasPrefix(relative, "#") || strings.HasPrefix(relative, "-") {
		relative = "./" + relative
	}
	return filepath.ToSlash(relative), errors.Join(fromErr, toErr, err)
}

func createFile(path string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	if errors.Is(err, os.ErrExist) {
		return fmt.Errorf("%s exists; remove it, or accept a new result with qmgrd flow test --update", path)
	} else if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Close())
}
