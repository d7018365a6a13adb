package restore

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// TrnCommand shows and settles units of work that a transaction manager has prepared and left.
func TrnCommand(e *cli.Env) *cobra.Command {
	c := &cobra.Command{Use: "trn", Short: "show and resolve prepared units of work (dspmqtrn, rsvmqtrn)",
		Long: "trn manages two-phase (XA) units of work. A prepared unit of work waits for its transaction manager, even across\n" +
			"restarts. If the transaction manager is unavailable, an operator can resolve it manually."}
	c.AddCommand(trnListCommand(e), trnResolveCommand(e))
	return c
}

func trnListCommand(e *cli.Env) *cobra.Command {
	var asJSON bool
	c := &cobra.Command{Use: "list QM", Short: "show prepared units of work", Args: cobra.ExactArgs(1),
		Example: cli.Examples("qmgrd trn list QM1"),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := cli.DataDir(c)
			if err != nil {
				return err
			}
			list, err := transactions(e, dir, args[0], false)
			if err != nil {
				return err
			}
			if asJSON {
				return json.NewEncoder(e.MessageOutput(true)).Encode(list)
			}
			return printTransactions(e, list, false)
		}}
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return c
}

func trnResolveCommand(e *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "resolve QM NUMBER commit|backout|forget", Short: "resolve a prepared unit of work",
		Example: cli.Examples("qmgrd trn resolve QM1 1 commit"),
		Long: "resolve commits or backs out a prepared unit of work. The outcome is kept for the transaction manager\n" +
			"(XA_HEURCOM, XA_HEURRB). Use forget to discard the outcome if the transaction manager will not reconnect.",
		Args: cobra.ExactArgs(3),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := cli.DataDir(c)
			if err != nil {
				return err
			}
			n, err := trnNumber(args[1])
			if err != nil {
				return err
			}
			return resolve(e, dir, args[0], n, args[2])
		}}
}

// trnNumber reads 7, 0.7 or 0,7.
func trnNumber(s string) (uint64, error) {
	n, err := strconv.ParseUint(strings.TrimPrefix(strings.Replace(s, ",", ".", 1), "0."), 10, 53)
	if err != nil || n == 0 {
		return 0, fmt.Errorf("%q is not a transaction number", s)
	}
	return n, nil
}

func transactions(e *cli.Env, dir, qm string, active bool) ([]qmgr.Transaction, error) {
	cl, err := cli.Connect(dir, qm)
	if err != nil {
		return nil, err
	}
	return cl.Transactions(e.Ctx, active)
}

func resolve(e *cli.Env, dir, qm string, n uint64, action string) error {
	switch action {
	case qmgr.ResolveCommit, qmgr.ResolveBack, qmgr.ResolveForget:
	default:
		return fmt.Errorf("%q: use commit, backout or forget", action)
	}
	cl, err := cli.Connect(dir, qm)
	if err != nil {
		return err
	}
	var prepared []qmgr.Transaction
	if e.PrintsToTerminal() {
		prepared, _ = cl.Transactions(e.Ctx, false) // it is only for the hint
	}
	if err := cl.Resolve(e.Ctx, n, action); err != nil {
		return err
	}
	for _, t := range prepared {
		if t.Number == n && t.RemovedBy(action) > 0 {
			e.Hint("Removed %s.", cli.Counted(t.RemovedBy(action), "message"))
		}
	}
	return nil
}

// printTransactions always lists the queues of prepared units, and those of active ones with allQueues.
func printTransactions(e *cli.Env, list []qmgr.Transaction, allQueues bool) error {
	for _, t := range list {
		head := fmt.Sprintf("TRANSACTION(0.%d) STATE(%s) XA_FORMATID[%08X] XA_GTRID[%s] XA_BQUAL[%s]\n   PREPARED(%s)",
			t.Number, t.State, uint32(t.Format), t.Global, t.Branch, t.Prepared.Format(time.RFC3339))
		if t.State == "ACTIVE" {
			head = fmt.Sprintf("STATE(ACTIVE)\n   STARTED(%s)", t.Started.Format(time.RFC3339))
		}
		details := fmt.Sprintf("USERID(%s) APPLTAG(%s) PUTS(%d) GETS(%d)", t.User, t.Appl, t.Puts, t.Gets)
		if t.State != "ACTIVE" || allQueues {
			details += " QUEUES(" + strings.Join(t.Queues, " ") + ")"
		}
		if _, err := fmt.Fprintf(e.Stdout, "%s %s\n   CONN(%s)\n", head, textfile.Escape(details), t.Conn); err != nil {
			return err
		}
	}
	return nil
}

// The exit codes of dspmqtrn and rsvmqtrn [?, from general knowledge].
const (
	exitNoTransactions = 102
	exitUnknownTrn     = 85
)

var trnCodes = map[error]int{qmdir.ErrNotRunning: 40, qmdir.ErrNoSuch: 72, qmdir.ErrBadName: 72}

// Dspmqtrn is the MQ program dspmqtrn.
var Dspmqtrn = &cli.Program{
	Name:  "dspmqtrn",
	Usage: "dspmqtrn [-m QM] [-e] [-h] [-i] [-a]",
	Flags: []cli.Flag{{Name: "-m", HasValue: true}, {Name: "-e"}, {Name: "-h"}, {Name: "-i"}, {Name: "-a"}, {Name: "-q"}},
	Run:   dspmqtrn,
	Help: `List in-doubt transactions.

Options:
  -m QM  the queue manager
  -e     those that a transaction manager has prepared (default)
  -h     those that rsvmqtrn has resolved
  -a     all units of work, including active ones, with their connections
  -q     with -a, also the queues of each active one
  -i     those that the queue manager coordinates; there are none

Exit codes:
  36   the arguments are invalid
  40   the queue manager is not running
  72   it does not exist
  102  no transaction was found

Examples:
  dspmqtrn -m QM1 -a`,
}

// dspmqtrn shows prepared transactions, with -h those that an operator has settled, with -a every unit of work. There are none that this
// queue manager coordinates itself (-i).
func dspmqtrn(e *cli.Env, p *cli.Parsed) error {
	dir, qm, err := cli.ManagerOfFlag(p)
	if err != nil {
		return cli.Coded(err, trnCodes)
	}
	everything := p.Has("-a") || p.Has("-q") && !p.Has("-e") && !p.Has("-h") && !p.Has("-i") // -q alone means -a -q
	all, err := transactions(e, dir, qm, everything)
	if err != nil {
		return cli.Coded(err, trnCodes)
	}
	settled := p.Has("-h") || everything
	prepared := p.Has("-e") || everything || !p.Has("-h") && !p.Has("-i")
	var list []qmgr.Transaction
	for _, t := range all {
		if t.State == "PREPARED" && prepared || t.State != "PREPARED" && settled {
			list = append(list, t)
		}
	}
	if len(list) == 0 {
		return cli.WithCode(exitNoTransactions, fmt.Errorf("queue manager %s has no matching transactions", qm))
	}
	return printTransactions(e, list, p.Has("-q"))
}

// Rsvmqtrn is the MQ program rsvmqtrn.
var Rsvmqtrn = &cli.Program{
	Name:  "rsvmqtrn",
	Usage: "rsvmqtrn [-m QM] -c NUMBER | -b NUMBER | -f NUMBER",
	Flags: []cli.Flag{
		{Name: "-m", HasValue: true}, {Name: "-c", HasValue: true}, {Name: "-b", HasValue: true}, {Name: "-f", HasValue: true},
		{Name: "-a", Refused: "qmgrd does not coordinate transactions"},
		{Name: "-r", HasValue: true, Refused: "qmgrd does not coordinate resource managers"},
	},
	Run: rsvmqtrn,
	Help: `Resolve an in-doubt transaction.

Use it only if the transaction manager will not return, and decide as the other resource
managers did. dspmqtrn shows the numbers.

Options:
  -m QM      the queue manager
  -c NUMBER  commit the transaction
  -b NUMBER  back it out
  -f NUMBER  forget the outcome of one that was resolved

Exit codes:
  36  the arguments are invalid
  40  the queue manager is not running
  72  it does not exist
  85  the transaction is unknown

Examples:
  rsvmqtrn -m QM1 -c 1`,
}

// rsvmqtrn settles a transaction: -c commits, -b backs out, -f forgets.
func rsvmqtrn(e *cli.Env, p *cli.Parsed) error {
	var action, number string
	for flag, a := range map[string]string{"-c": qmgr.ResolveCommit, "-b": qmgr.ResolveBack, "-f": qmgr.ResolveForget} {
		v, ok := p.Flags[flag]
		if !ok {
			continue
		}
		if action != "" {
			return cli.UsageError(errors.New("specify only one of -c, -b and -f"))
		}
		action, number = a, v
	}
	if action == "" {
		return cli.UsageError(errors.New("specify -c, -b or -f and a transaction number; dspmqtrn lists the transactions"))
	}
	n, err := trnNumber(number)
	if err != nil {
		return cli.UsageError(err)
	}
	dir, qm, err := cli.ManagerOfFlag(p)
	if err != nil {
		return cli.Coded(err, trnCodes)
	}
	err = resolve(e, dir, qm, n, action)
	var r *adminsock.Refusal
	if errors.As(err, &r) && r.RC == int32(mqi.MQRC_UOW_NOT_AVAILABLE) {
		return cli.WithCode(exitUnknownTrn, err)
	}
	return cli.Coded(err, trnCodes)
}
