package control

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
)

// CreateCommand returns qmgrd create.
func CreateCommand(e *cli.Env) *cobra.Command {
	var o qmdir.CreateOptions
	var member groupFlags
	c := &cobra.Command{Use: "create QM", Short: "create a queue manager", Args: cobra.ExactArgs(1),
		Example: cli.Examples("qmgrd create QM1", "qmgrd create QM2 --port 1414 --dead-letter-queue SYSTEM.DEAD.LETTER.QUEUE"),
		RunE: func(c *cobra.Command, args []string) error {
			var err error
			if o.DataDir, err = cli.DataDir(c); err != nil {
				return err
			}
			if c.Flags().Changed("instance") && o.Instance == "" {
				return errors.New("--instance needs a name")
			}
			o.Name = args[0]
			return createMember(e, o, member)
		}}
	member.register(c)
	c.Flags().StringVar(&o.Instance, "instance", "", "create the instance with this `name` of a replicated queue manager (crtmqm -lr)")
	c.MarkFlagsMutuallyExclusive("instance", "qsg")
	c.Flags().StringVarP(&o.DeadQ, "dead-letter-queue", "u", "", "`queue` for messages that cannot be delivered")
	c.Flags().StringVarP(&o.DefXmitQ, "default-transmission-queue", "d", "", "default transmission `queue`")
	c.Flags().IntVarP(&o.Port, "port", "p", 0, "define a listener on `port` that starts with the queue manager")
	return c
}

func create(e *cli.Env, o qmdir.CreateOptions) error {
	if err := e.ActAsOwner(o.DataDir, o.Name); err != nil {
		return err
	}
	n, err := qmdir.Create(e.Ctx, o)
	if err != nil {
		return err
	}
	fmt.Fprintf(e.Stdout, "queue manager %s created in %s\n", o.Name, cmp.Or(o.Parent, o.DataDir))
	fmt.Fprintf(e.Stdout, "default objects of %s: %d created. 0 replaced. 0 failed.\n", o.Name, n)
	if o.Instance != "" {
		fmt.Fprintf(e.Stdout, "before you start it, add a NativeHAInstance stanza for each of the three instances to %s\n",
			filepath.Join(paths.Dir(o.DataDir, o.Name), "qm.ini"))
		fmt.Fprintln(e.Stdout, "a group of one needs GroupName and a NativeHARecoveryGroup stanza instead")
	}
	return nil
}

const noRDQM = "RDQM is not supported; crtmqm -lr creates a replicated queue manager"

var crtCodes = map[error]int{qmdir.ErrExists: 8, qmdir.ErrBadName: 72, qmdir.ErrBadOption: 36}

// Crtmqm is the MQ program crtmqm.
var Crtmqm = &cli.Program{
	Name: "crtmqm",
	Usage: "crtmqm [-q] [-u DEADQ] [-d XMITQ] [-p PORT] [-c TEXT] [-h HANDLES] [-x MESSAGES] [-t MILLISECONDS]\n" +
		"       [-ic MQSC] [-ii INI] [-iv NAME=VALUE]... [-lr INSTANCE] [-md DIR] [-z] QM",
	Flags: []cli.Flag{
		{Name: "-u", HasValue: true}, {Name: "-d", HasValue: true}, {Name: "-p", HasValue: true}, {Name: "-c", HasValue: true},
		{Name: "-x", HasValue: true}, {Name: "-h", HasValue: true}, {Name: "-q"}, {Name: "-z", Quiet: true},
		{Name: "-lc", Ignored: true}, {Name: "-ll", Ignored: true}, {Name: "-lla", Ignored: true}, {Name: "-lln", Ignored: true},
		{Name: "-lf", HasValue: true, Ignored: true}, {Name: "-lp", HasValue: true, Ignored: true},
		{Name: "-ls", HasValue: true, Ignored: true}, {Name: "-ld", HasValue: true, Ignored: true},
		{Name: "-md", HasValue: true}, {Name: "-g", HasValue: true, Ignored: true}, {Name: "-t", HasValue: true},
		{Name: "-oa", HasValue: true, Ignored: true}, {Name: "-sa", Ignored: true}, {Name: "-sax", Ignored: true},
		{Name: "-si", Ignored: true}, {Name: "-ss", Ignored: true}, {Name: "-ic", HasValue: true}, {Name: "-ii", HasValue: true},
		{Name: "-iv", HasValue: true, Repeats: true}, {Name: "-sx", Refused: noRDQM}, {Name: "-sxs", Refused: noRDQM},
		{Name: "-lr", HasValue: true},
	},
	Run: crtmqm,
	Help: `Create a queue manager.

It is created with the SYSTEM objects in the data directory, and is not started.
Without -p it has no network port.

Options:
  -p PORT          define a listener that starts with the queue manager
  -u DEADQ         name the dead-letter queue; this does not define it
  -d XMITQ         name the default transmission queue
  -c TEXT          the description (DESCR)
  -h HANDLES       the most handles that a connection can open (MAXHANDS)
  -x MESSAGES      the most messages in a unit of work (MAXUMSGS)
  -t MILLISECONDS  the trigger interval (TRIGINT)
  -q               make it the default for commands that name no queue manager
  -ic MQSC         run this script, or a directory's scripts, at every start
  -ii INI          override qm.ini with this file or directory at every start
  -iv NAME=VALUE   set the value of +NAME+ in those scripts; may be repeated
  -lr INSTANCE     create this instance of a replicated queue manager (Native HA)
  -md DIR          keep its data and log in DIR/QM; DIR must exist. If it already has
                   this queue manager, that one is used unchanged
  -z               print only errors

IBM's other options for logs, directories and Windows services are ignored with a warning.

Exit codes:
  8   the queue manager already exists
  36  the arguments are invalid
  71  any other failure
  72  the name is invalid

Examples:
  crtmqm -p 1414 -u SYSTEM.DEAD.LETTER.QUEUE QM1
  strmqm QM1`,
}

func crtmqm(e *cli.Env, p *cli.Parsed) error {
	if len(p.Args) != 1 {
		return cli.UsageError(errors.New("specify one queue manager"))
	}
	dir, err := paths.DataDir("")
	if err != nil {
		return cli.Coded(err, nil)
	}
	o := qmdir.CreateOptions{DataDir: dir, Name: p.Args[0], DeadQ: p.Flags["-u"], DefXmitQ: p.Flags["-d"],
		Descr: p.Flags["-c"], MQSCConfig: p.Flags["-ic"], IniConfig: p.Flags["-ii"], Variables: p.All["-iv"], Instance: p.Flags["-lr"]}
	if p.Has("-lr") && o.Instance == "" {
		return cli.UsageError(errors.New("flag -lr needs an instance name"))
	}
	if p.Has("-t") {
		o.TriggerInterval = new(int)
	}
	for flag, to := range map[string]*int{"-p": &o.Port, "-x": &o.MaxUMsgs, "-h": &o.MaxHandles, "-t": o.TriggerInterval} {
		if v, ok := p.Flags[flag]; ok {
			if *to, err = strconv.Atoi(v); err != nil {
				return cli.UsageError(fmt.Errorf("flag %s needs a number, not %q", flag, v))
			}
		}
	}
	if p.Has("-md") {
		o.Parent, err = filepath.Abs(p.Flags["-md"])
		if err != nil || p.Flags["-md"] == "" {
			return cli.UsageError(cmp.Or(err, errors.New("flag -md needs a directory")))
		}
	}
	switch err := create(e, o); {
	case errors.Is(err, qmdir.ErrAdopted):
		fmt.Fprintf(e.Stderr, "crtmqm: %s already has queue manager %s; %v, and the options for a new one are ignored\n", o.Parent, o.Name, err)
	case err != nil:
		return cli.Coded(err, crtCodes)
	default:
		fmt.Fprintf(e.Stdout, "IBM MQ queue manager '%s' created.\n", o.Name)
	}
	if p.Has("-ld") && !p.Has("-z") {
		fmt.Fprintf(e.Stderr, "crtmqm: the log is with the data in %s, not in %s\n", dataPath(dir, o.Name), p.Flags["-ld"])
	}
	if p.Has("-q") {
		return cli.Coded(paths.SetDefault(dir, o.Name), nil)
	}
	return nil
}
