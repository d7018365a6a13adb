package main

// Flags as runmqsc has them: single letters in any order, values attached or behind, the queue manager's name among them.

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/cmd/internal/contexts"
	"github.com/qmgrd/qmgrd/cmd/internal/duration"
	"github.com/qmgrd/qmgrd/cmd/internal/variables"
)

// maxWait is the greatest value of -w, in seconds.
const maxWait = 999999

type flags struct {
	noEcho   bool            // -e
	verify   bool            // -v
	wait     time.Duration   // -w
	zos      bool            // -x
	gateway  string          // -m
	client   bool            // -c
	user     string          // -u
	files    []string        // -f
	commands []string        // --command
	ccdt     bool            // -n
	prompt   string          // -p
	data     string          // --data
	json     bool            // --json
	view     view            // --table, --sort, --filter and --hide-system
	vars     variables.Flags // --var and --var-file
	help     bool
	version  bool
	qmgr     string

	stopOnError bool

	values map[string]string // of the flags that take only one
}

const usage = `Usage: runmqsc [-e] [-v] [-c] [-w seconds [-m local]] [-u user] [-f file]... [-p prompt] [--json]
               [--table] [--sort attribute] [--filter condition] [--hide-system]
               [--command text] [--var name=value]... [--var-file file]...
               [--stop-on-error] [--data dir] [queue manager]

runmqsc runs the MQSC commands on standard input. On a terminal it has history and tab
completion, and "? DEFINE QLOCAL" explains a command. \? lists the shell's own commands.

Options:
  -e          do not echo the commands in the report
  -v          verify the commands without running them; needs no queue manager
  -c          connect as a client using MQSERVER (CHANNEL/TCP/host(port)) or the JSON client
              channel definition table at MQCCDTURL (file:///...), with TLS keys from
              MQSSLKEYR. The queue manager's command server runs the commands
  -w seconds  time to wait for each reply, as in 30 or 2m. A queue manager that is not local
              is reached over channels, through the default queue manager
  -m local    with -w, send the commands through this local queue manager
  -u user     user ID; the password is prompted for, or read from the first line of input.
              Both are checked according to CHCKLOCL of the CONNAUTH object
  -f file     read commands from a file; may be repeated
  --command text      run this MQSC instead of standard input; may be repeated
  --var name=value    replace +name+ in names and values; may be repeated
  --var-file file     the same for each line of a file
  --stop-on-error     run no command after one that fails, and name its file and line
  -p prompt   interactive prompt (or MQPROMPT); +QMNAME+ expands to the queue manager name
  --json      print one line of JSON for each command
  --table     print one row for each object. The next three options imply it
  --sort attribute    sort the rows; -attribute reverses the order
  --filter condition  keep the rows that match, as in 'CURDEPTH GT 0'; may be repeated
  --hide-system       omit objects whose names begin with SYSTEM.
  --data dir  data directory (or QMGRD_DATA)
  --version   print the version

The name defaults to QMGRD_QM, the default queue manager (crtmqm -q), or the only queue manager.
@NAME selects a context, which reaches a queue manager on another machine with all the
shell's features; see qmgrd context --help. @a,@b or '@store*' runs a script on several.
Not supported: -n and -x.

Examples:
  runmqsc QM1
  runmqsc @prod
  runmqsc -f config.mqsc QM1
  runmqsc --command 'DEFINE QLOCAL(ORDERS)' QM1
  echo 'DISPLAY QLOCAL(*) CURDEPTH' | runmqsc --hide-system QM1

Exit codes:
  10  a command failed or had a syntax error
  20  the commands could not be run
`

// parseFlags reads the arguments.
func parseFlags(args []string) (*flags, error) {
	f := &flags{values: map[string]string{}}
	for len(args) > 0 {
		arg := args[0]
		args = args[1:]
		var err error
		switch {
		case arg == "--":
			for _, a := range args {
				if err := f.name(a); err != nil {
					return nil, err
				}
			}
			args = nil
		case strings.HasPrefix(arg, "--"):
			args, err = f.long(arg[2:], args)
		case len(arg) > 1 && arg[0] == '-':
			args, err = f.short(arg[1:], args)
		default:
			err = f.name(arg)
		}
		if err != nil {
			return nil, err
		}
	}
	return f, f.check()
}

func (f *flags) name(a string) error {
	if f.qmgr != "" {
		return fmt.Errorf("two queue managers were specified: %s and %s", f.qmgr, a)
	}
	if a == "" {
		return errors.New("the queue manager's name is empty")
	}
	f.qmgr = a
	return nil
}

func (f *flags) long(arg string, rest []string) ([]string, error) {
	name, val, has := strings.Cut(arg, "=")
	switch name {
	case "json":
		f.json = true
	case "stop-on-error":
		f.stopOnError = true
	case "help":
		f.help = true
	case "version":
		f.version = true
	case "table":
		f.view.on = true
	case "hide-system":
		f.view.on, f.view.hideSystem = true, true
	case "sort", "filter", "command", "var", "var-file":
		if !has && len(rest) > 0 {
			val, rest = rest[0], rest[1:]
		}
		if val == "" {
			return nil, fmt.Errorf("--%s needs a value", name)
		}
		if list := map[string]*[]string{"command": &f.commands, "var": &f.vars.Assignments, "var-file": &f.vars.Files}[name]; list != nil {
			*list = append(*list, val)
			return rest, nil
		}
		if f.view.on = true; name == "filter" {
			return rest, f.view.addFilter(val)
		}
		f.view.setSort(val)
		return rest, f.once("--sort", val)
	case "data":
		if !has {
			if len(rest) == 0 {
				return nil, errors.New("--data needs a directory")
			}
			val, rest = rest[0], rest[1:]
		}
		f.data = val
		return rest, f.once("--data", val)
	default:
		return nil, fmt.Errorf("unknown flag --%s", name)
	}
	if has {
		return nil, fmt.Errorf("flag --%s takes no value", name)
	}
	return rest, nil
}

// short reads a cluster of letters; a letter with a value takes the rest of it, or the next argument.
func (f *flags) short(letters string, rest []string) ([]string, error) {
	for i := 0; i < len(letters); i++ {
		c := letters[i]
		switch c {
		case 'e':
			f.noEcho = true
		case 'v':
			f.verify = true
		case 'x':
			f.zos = true
		case 'c':
			f.client = true
		case 'n':
			f.ccdt = true
		case 'h', '?':
			f.help = true
		case 'w', 'm', 'u', 'f', 'p':
			val := letters[i+1:]
			if val == "" {
				if len(rest) == 0 {
					return nil, fmt.Errorf("flag -%c needs a value", c)
				}
				val, rest = rest[0], rest[1:]
			}
			return rest, f.set(c, val)
		default:
			return nil, fmt.Errorf("unknown flag -%c", c)
		}
	}
	return rest, nil
}

func (f *flags) set(c byte, val string) error {
	switch c {
	case 'w':
		n, err := duration.Parse[int](val, time.Second)
		if err != nil || n < 1 || n > maxWait {
			return fmt.Errorf("-w %s: specify between 1 and %d whole seconds, as in 30, 30s or 2m", val, maxWait)
		}
		f.wait = time.Duration(n) * time.Second
	case 'm':
		f.gateway = val
	case 'u':
		f.user = val
	case 'f':
		f.files = append(f.files, val)
		return nil
	case 'p':
		f.prompt = val
	}
	return f.once("-"+string(c), val)
}

// once refuses a second, different value of a flag.
func (f *flags) once(flag, val string) error {
	if old, given := f.values[flag]; given && old != val {
		return fmt.Errorf("flag %s is repeated with a different value; give it once", flag)
	}
	f.values[flag] = val
	return nil
}

// readsInput reports whether the commands come from standard input.
func (f *flags) readsInput() bool { return len(f.files) == 0 && len(f.commands) == 0 }

// mayBeShell reports whether a terminal gets the interactive shell.
func (f *flags) mayBeShell() bool { return f.readsInput() && !f.json && !f.stopOnError }

// check refuses flags that do not go together. With -v, -w and -x are ignored.
func (f *flags) check() error {
	if f.view.on && (f.json || f.verify) {
		return errors.New("tables cannot be combined with --json or -v")
	}
	if len(f.files) > 0 && len(f.commands) > 0 {
		return errors.New("-f and --command are mutually exclusive")
	}
	if f.help || f.verify {
		return nil
	}
	switch {
	case contexts.Selects(f.qmgr) && (f.client || f.gateway != "" || f.data != ""):
		return fmt.Errorf("-c, -m and --data cannot be combined with the context %s", f.qmgr)
	case f.gateway != "" && f.wait == 0:
		return errors.New("-m needs -w")
	case f.client && f.wait != 0:
		return errors.New("-c and -w are mutually exclusive")
	}
	return nil
}
