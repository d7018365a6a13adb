package configure

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/admin/export"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// ExportCommand returns qmgrd export.
func ExportCommand(e *cli.Env) *cobra.Command {
	var all, mqOnly, ccdt bool
	var file string
	c := &cobra.Command{Use: "export QM", Short: "print the object definitions as MQSC",
		Example: cli.Examples("qmgrd export QM1 -o qm1.mqsc", "qmgrd export QM1 --ccdt -o ccdt.json"),
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := cli.DataDir(c)
			if err != nil {
				return err
			}
			if ccdt {
				return exportCCDT(e, dir, args[0], file)
			}
			return exportScript(e, dir, args[0], all, mqOnly, file)
		}}
	c.Flags().BoolVar(&all, "all", false, "include all attributes and the SYSTEM objects")
	c.Flags().BoolVar(&mqOnly, "mq-only", false, "omit commands that only qmgrd supports")
	c.Flags().BoolVar(&ccdt, "ccdt", false, "print the CLNTCONN channels as a JSON channel definition table instead")
	c.MarkFlagsMutuallyExclusive("ccdt", "all")
	c.MarkFlagsMutuallyExclusive("ccdt", "mq-only")
	c.Flags().StringVarP(&file, "output", "o", "", "write to `file`")
	return c
}

func exportScript(e *cli.Env, dir, qm string, all, mqOnly bool, file string) error {
	cl, err := cli.Reach(dir, qm)
	if err != nil {
		return err
	}
	script, err := cl.Export(e.Ctx, export.Options{All: all, MQOnly: mqOnly})
	if err != nil {
		return err
	}
	defer script.Close()
	if file == "" {
		return e.PrintScript(script)
	}
	return replaceExport(file, script, 0o640)
}

// replaceExport writes to a file under another name first, so that a failure leaves the old one.
func replaceExport(file string, from io.Reader, mode os.FileMode) error {
	err := vfs.Replace(file, 0o600, func(f *os.File) error {
		_, err := io.Copy(f, from)
		return errors.Join(err, f.Chmod(mode))
	})
	if errors.Is(err, vfs.ErrCannotSyncDir) { // such as a write-only directory, which is a valid place for an export
		return nil
	}
	return err
}

// Dmpmqcfg is the MQ program dmpmqcfg.
var Dmpmqcfg = &cli.Program{
	Name: "dmpmqcfg",
	Usage: "dmpmqcfg [-m QM] [-a] [-x object|sub|chlauth|authrec|all] [-t TYPE] [-n NAME] [-o mqsc|1line|setmqaut] [QM]\n" +
		"TYPE: all authinfo channel clntconn comminfo lstr namelist process queue qmgr srvc topic",
	Flags: []cli.Flag{
		{Name: "-m", HasValue: true}, {Name: "-a"}, {Name: "-z"}, {Name: "-o", HasValue: true}, {Name: "-x", HasValue: true},
		{Name: "-n", HasValue: true}, {Name: "-t", HasValue: true}, {Name: "-q", HasValue: true, Ignored: true},
		{Name: "-w", HasValue: true, Ignored: true}, {Name: "-c", HasValue: true, Refused: cli.NoClient},
		{Name: "-r", HasValue: true, Refused: cli.NoClient}, {Name: "-u", HasValue: true, Refused: cli.NoClient},
		{Name: "-s", HasValue: true, Refused: "sequence numbers are not exported; use RESET CHANNEL"},
	},
	Run: dmpmqcfg,
	Help: `Print the definitions of a running queue manager as MQSC.

runmqsc can load the output. It omits message flows, which qmgrd export includes, and
passwords.

Options:
  -m QM      the queue manager
  -a         include attributes and SYSTEM objects that have their default values
  -x WHAT    only objects, subscriptions, CHLAUTH records or authority records
  -t TYPE    only objects of this type
  -n NAME    only this name, which may end in *
  -o FORMAT  mqsc, 1line for one command per line, or setmqaut for authority records
  -z         accepted for IBM's scripts

Exit codes:
  20  the queue manager does not exist or is not running
  36  the arguments are invalid

Examples:
  dmpmqcfg -m QM1 -a >qm1.mqsc`,
}

// dmpmqcfg prints all or a part of a queue manager as MQSC.
func dmpmqcfg(e *cli.Env, p *cli.Parsed) error {
	if m, ok := p.Flags["-m"]; ok {
		p.Args = append(p.Args, m)
	}
	o := export.Options{All: p.Has("-a"), MQOnly: true, Export: p.Flags["-x"], Type: p.Flags["-t"], Name: p.Flags["-n"],
		Format: p.Flags["-o"]}
	if long, ok := authTypes[strings.ToLower(o.Type)]; ok {
		o.Type = strings.ToLower(long)
	}
	switch f := p.Flags["-o"]; f {
	case "", "mqsc", "1line", "setmqaut":
	default:
		return cli.UsageError(fmt.Errorf("-o %s is not supported: use mqsc, 1line or setmqaut", f))
	}
	dir, qm, err := cli.ManagerOfArgs(p)
	if err != nil {
		return cli.Coded(err, cli.UnreachableCodes)
	}
	cl, err := cli.Connect(dir, qm)
	if err != nil {
		return cli.Coded(err, cli.UnreachableCodes)
	}
	script, err := cl.Export(e.Ctx, o)
	var r *adminsock.Refusal
	switch {
	case errors.As(err, &r) && r.Status == http.StatusBadRequest:
		return cli.UsageError(r)
	case errors.As(err, &r):
		return err
	case err != nil:
		return cli.Coded(err, cli.UnreachableCodes)
	}
	defer script.Close()
	return e.PrintScript(script)
}
