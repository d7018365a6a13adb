package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/textwrap"
)

// Program is what qmgrd does when it is called by the name of an MQ program.
type Program struct {
	Name  string
	Usage string
	Help  string // follows the usage, and becomes the man page. Its first line is the purpose
	Flags []Flag
	Run   func(*Env, *Parsed) error

	Positional  bool                  // no argument is a flag, even if it begins with a dash
	IsWord      func(arg string) bool // chooses Parsed.Words. It may be nil
	BadFlagCode int                   // if set, the exit code after a wrong flag, which then shows no usage
}

// Flag is a flag of an MQ program. internal/mqsc/attr/effects/prose/commands.md lists them too; a test compares both.
type Flag struct {
	Name     string // with its dash
	HasValue bool
	Repeats  bool   // every value is used or checked. Otherwise a second, different value is refused
	Ignored  bool   // accepted for the sake of scripts, with a warning
	Quiet    bool   // suppresses informational messages
	Refused  string // why the flag is refused, if it is
}

// NoClient is the reason for refusing the flags of a client connection.
const NoClient = "only local queue managers are supported"

// Parsed is an MQ program's command line.
type Parsed struct {
	Flags map[string]string   // the last value
	All   map[string][]string // every value
	Words []string            // such as the -put of setmqaut, which only looks like a flag
	Args  []string
}

// Has reports whether a flag was given.
func (p *Parsed) Has(name string) bool {
	_, given := p.Flags[name]
	return given
}

const helpEnvironment = `Environment:
  QMGRD_DATA  the data directory (default /var/lib/qmgrd or ~/.local/state/qmgrd)
  QMGRD_QM    the queue manager, where it is optional and none is named
`

// inMQWords makes hints of who came by an MQ name name MQ programs.
var inMQWords = strings.NewReplacer("qmgrd start --", "qmgrd start --", "qmgrd create ", "crtmqm ", "qmgrd start ", "strmqm ",
	"set QMGRD_QM", "set QMGRD_QM or create a default with crtmqm -q")

// Main runs the program, and returns its exit code.
func (prog *Program) Main(e *Env, args []string) int {
	if slices.ContainsFunc(args, prog.asksForHelp) {
		_ = e.Page(textwrap.Help(prog.HelpText(), e.Columns())) // a reader may have gone
		return ExitDone
	}
	p, err := prog.Parse(e, args)
	switch {
	case err == nil:
		err = prog.Run(e, p)
	case prog.BadFlagCode != 0:
		err = WithCode(prog.BadFlagCode, err)
	default:
		err = UsageError(err)
	}
	if err == nil {
		return ExitDone
	}
	code := e.Report(prog.Name, Reword(inMQWords.Replace(err.Error()), err))
	if exit, ok := errors.AsType[*ExitError](err); ok && exit.ShowUsage {
		fmt.Fprintf(e.Stderr, "usage: %s\n", prog.Usage)
	}
	return code
}

// HelpText is what --help prints.
func (prog *Program) HelpText() string {
	return fmt.Sprintf("usage: %s\n\n%s\n\n%s", prog.Usage, prog.Help, helpEnvironment)
}

// asksForHelp includes -h, unless that is a flag of the program.
func (prog *Program) asksForHelp(arg string) bool {
	if arg == "-h" {
		return prog.flagOf(arg) == nil
	}
	return arg == "-?" || arg == "--help"
}

// flagOf returns the flag that an argument names, or nil. A flag of one letter may be joined to its value.
func (prog *Program) flagOf(arg string) (joined *Flag) {
	for i, f := range prog.Flags {
		if f.Name == arg {
			return &prog.Flags[i]
		}
		if f.HasValue && len(f.Name) == 2 && strings.HasPrefix(arg, f.Name) {
			joined = &prog.Flags[i]
		}
	}
	return joined
}

// splitLetters returns -x and -f for -xf, or nil unless each letter is a flag without a value.
func (prog *Program) splitLetters(arg string) (flags []string) {
	for _, letter := range arg[1:] {
		f := prog.flagOf("-" + string(letter))
		if f == nil || f.HasValue {
			return nil
		}
		flags = append(flags, f.Name)
	}
	return flags
}

// Parse reads a command line in MQ's style: flags have one dash and one or more letters, and may stand anywhere.
// It warns of those that have no effect. A Quiet flag discards the standard output of e.
func (prog *Program) Parse(e *Env, args []string) (*Parsed, error) {
	p := &Parsed{Flags: map[string]string{}, All: map[string][]string{}}
	var ignored []string
	notices := e.Stderr
	for i := 0; i < len(args); i++ {
		arg := args[i]
		if prog.IsWord != nil && prog.IsWord(arg) {
			p.Words = append(p.Words, arg)
			continue
		}
		if prog.Positional || len(arg) < 2 || arg[0] != '-' {
			p.Args = append(p.Args, arg)
			continue
		}
		f := prog.flagOf(arg)
		if letters := prog.splitLetters(arg); f == nil && letters != nil {
			args = slices.Concat(args[:i+1], letters, args[i+1:])
			continue
		}
		if f == nil {
			return nil, fmt.Errorf("flag %s is not valid for %s", arg, prog.Name)
		}
		value := arg[len(f.Name):]
		if f.HasValue && value == "" {
			i++
			if i == len(args) {
				return nil, fmt.Errorf("flag %s needs a value", arg)
			}
			value = args[i]
		}
		switch old, given := p.Flags[f.Name]; {
		case f.Refused != "":
			return nil, fmt.Errorf("flag %s is not supported: %s", arg, f.Refused)
		case f.Ignored:
			ignored = append(ignored, arg)
		case f.Quiet:
			e.Stdout, notices = io.Discard, io.Discard
		case given && old != value && !f.Repeats:
			return nil, RepeatedFlag(f.Name)
		}
		p.Flags[f.Name] = value
		p.All[f.Name] = append(p.All[f.Name], value)
	}
	for _, option := range ignored {
		fmt.Fprintf(notices, "%s: option %s is ignored\n", prog.Name, option)
	}
	return p, nil
}
