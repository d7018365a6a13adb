package control

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
)

var infCodes = map[error]int{qmdir.ErrRunning: 5, qmdir.ErrExists: 8, qmdir.ErrNoSuch: 16, qmdir.ErrBadName: 72}

// infDataDir checks what dspmqinf, addmqinf and rmvmqinf have in common. names is the number of queue managers in their arguments.
func infDataDir(p *cli.Parsed, names int) (string, error) {
	switch {
	case p.Has("-s") && !strings.EqualFold(p.Flags["-s"], "QueueManager"):
		return "", cli.UsageError(fmt.Errorf("-s %s is not supported: the only stanza is QueueManager", p.Flags["-s"]))
	case len(p.Args) > names:
		return "", cli.UsageError(fmt.Errorf("unexpected argument %q", p.Args[names]))
	case len(p.Args) < names:
		return "", cli.UsageError(errors.New("specify one queue manager"))
	}
	dir, err := paths.DataDir("")
	return dir, cli.Coded(err, nil)
}

// Dspmqinf is the MQ program dspmqinf.
var Dspmqinf = &cli.Program{
	Name:  "dspmqinf",
	Usage: "dspmqinf [-s QueueManager] [-o stanza|command] QM",
	Flags: []cli.Flag{{Name: "-s", HasValue: true}, {Name: "-o", HasValue: true}},
	Run:   dspmqinf,
	Help: `Show where a queue manager's data is.

It is in DataPath or, if that is not shown, in Prefix/qmgrs/Directory.

Options:
  -o FORMAT        stanza (the default), or command for an addmqinf command line
  -s QueueManager  the only stanza

Exit codes:
  16  the queue manager does not exist
  36  the arguments are invalid

Examples:
  dspmqinf -o command QM1`,
}

// plainWord needs no quotes in a script.
var plainWord = regexp.MustCompile(`^[\w=/.!%+:,@-]+$`)

func dspmqinf(e *cli.Env, p *cli.Parsed) error {
	dir, err := infDataDir(p, 1)
	if err != nil {
		return err
	}
	qm := p.Args[0]
	if _, err := qmdir.Find(dir, qm); errors.Is(err, paths.ErrUnavailable) {
		fmt.Fprintf(e.Stderr, "warning: %v\n", err)
	} else if err != nil {
		return cli.Coded(withoutAdvice(err), infCodes)
	}
	settings := []string{"Name=" + qm, "Directory=" + paths.Folder(qm), "Prefix=" + paths.Prefix(dir)}
	if paths.DataPath(dir, qm) != "" || !paths.InMQMLayout(dir) {
		settings = append(settings, "DataPath="+dataPath(dir, qm))
	}
	switch strings.ToLower(p.Flags["-o"]) {
	case "", "stanza":
		fmt.Fprintf(e.Stdout, "QueueManager:\n   %s\n", strings.Join(settings, "\n   "))
	case "command":
		for i, setting := range settings {
			if !plainWord.MatchString(setting) {
				settings[i] = cli.ShellQuote(setting)
			}
		}
		fmt.Fprintf(e.Stdout, "addmqinf -s QueueManager -v %s\n", strings.Join(settings, " -v "))
	default:
		return cli.UsageError(fmt.Errorf("-o %s is not supported: use stanza or command", p.Flags["-o"]))
	}
	return nil
}

// dataPath returns the directory that holds a queue manager's files.
func dataPath(dir, qm string) string { return cmp.Or(paths.DataPath(dir, qm), paths.Dir(dir, qm)) }

// Addmqinf is the MQ program addmqinf.
var Addmqinf = &cli.Program{
	Name:  "addmqinf",
	Usage: "addmqinf [-s QueueManager] -v Name=QM [-v Directory=NAME] [-v Prefix=DIR] [-v DataPath=DIR]",
	Flags: []cli.Flag{{Name: "-s", HasValue: true}, {Name: "-v", HasValue: true, Repeats: true}},
	Run:   addmqinf,
	Help: `Make an existing queue manager known on this host.

Its data must be in DataPath, or else in Prefix/qmgrs/Directory. On a host that knows
the queue manager, dspmqinf -o command prints the command line.

Options:
  -v NAME=VALUE    an attribute; may be repeated
  -s QueueManager  the only stanza

Exit codes:
  8   another queue manager has that name
  36  the arguments are invalid
  71  any other failure

Examples:
  addmqinf -v Name=QM1 -v DataPath=/shared/data/QM1`,
}

func addmqinf(e *cli.Env, p *cli.Parsed) error {
	dir, err := infDataDir(p, 0)
	if err != nil {
		return err
	}
	values := map[string]string{}
	for _, setting := range p.All["-v"] {
		name, value, _ := strings.Cut(setting, "=")
		name = strings.ToLower(name)
		switch {
		case name == "ephemeralprefix" || name == "installationname":
			fmt.Fprintf(e.Stderr, "addmqinf: option -v %s is ignored\n", setting)
		case value == "" || values[name] != "" || !slices.Contains([]string{"name", "directory", "prefix", "datapath"}, name):
			return cli.UsageError(fmt.Errorf("-v %s: give Name, Directory, Prefix and DataPath at most once, each with a value", setting))
		}
		values[name] = value
	}
	qm := values["name"]
	belowPrefix := filepath.Join(values["prefix"], "qmgrs", cmp.Or(values["directory"], paths.Folder(qm)))
	target := filepath.Clean(cmp.Or(values["datapath"], belowPrefix))
	if qm == "" || !filepath.IsAbs(target) {
		return cli.UsageError(errors.New("specify Name, and DataPath or Prefix as an absolute path"))
	}
	if err := e.ActAsOwner(dir, ""); err != nil {
		return cli.Coded(err, nil)
	}
	switch changed, err := qmdir.Register(dir, qm, target); {
	case err != nil:
		return cli.Coded(err, infCodes)
	case changed:
		fmt.Fprintf(e.Stdout, "queue manager %s added, with its data in %s\n", qm, target)
	default:
		fmt.Fprintf(e.Stdout, "queue manager %s in %s is already known; nothing was changed\n", qm, target)
	}
	return nil
}

// Rmvmqinf is the MQ program rmvmqinf.
var Rmvmqinf = &cli.Program{
	Name:  "rmvmqinf",
	Usage: "rmvmqinf [-s QueueManager] QM",
	Flags: []cli.Flag{{Name: "-s", HasValue: true}},
	Run:   rmvmqinf,
	Help: `Forget a queue manager on this host, and keep its data.

addmqinf makes it known again.

Options:
  -s QueueManager  the only stanza

Exit codes:
  5   the queue manager is running on this host
  16  it does not exist
  36  the arguments are invalid

Examples:
  rmvmqinf QM1`,
}

func rmvmqinf(e *cli.Env, p *cli.Parsed) error {
	dir, err := infDataDir(p, 1)
	if err != nil {
		return err
	}
	qm := p.Args[0]
	kept := dataPath(dir, qm)
	if err := removeFromList(e, dir, qm, qmdir.Forget); err != nil {
		return cli.Coded(withoutAdvice(err), infCodes)
	}
	fmt.Fprintf(e.Stdout, "queue manager %s is no longer known on this host; nothing in %s was deleted\n", qm, kept)
	return nil
}
