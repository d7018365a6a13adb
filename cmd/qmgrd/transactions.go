package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/internal/adminsock"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/textfile"
)

// trnCmd shows and settles units of work that a transaction manager has prepared and left.
func (e *env) trnCmd() *cobra.Command {
	c := &cobra.Command{Use: "trn", Short: "show and resolve prepared units of work (dspmqtrn, rsvmqtrn)",
		Long: "trn manages two-phase (XA) units of work. A prepared unit of work waits for its transaction manager, even across\n" +
			"restarts. If the transaction manager is unavailable, an operator can resolve it manually."}
	c.AddCommand(e.trnListCmd(), e.trnResolveCmd())
	return c
}

func (e *env) trnListCmd() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{Use: "list QM", Short: "show prepared units of work", Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := dataDir(c)
			if err != nil {
				return err
			}
			list, err := e.transactions(dir, args[0], false)
			if err != nil {
				return err
			}
			if asJSON {
				return json.NewEncoder(e.messageOutput(true)).Encode(list)
			}
			return e.printTransactions(list, false)
		}}
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return c
}

func (e *env) trnResolveCmd() *cobra.Command {
	return &cobra.Command{Use: "resolve QM NUMBER commit|backout|forget", Short: "resolve a prepared unit of work",
		Long: "resolve commits or backs out a prepared unit of work. The outcome is kept for the transaction manager\n" +
			"(XA_HEURCOM, XA_HEURRB). Use forget to discard the outcome if the transaction manager will not reconnect.",
		Args: cobra.ExactArgs(3),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := dataDir(c)
			if err != nil {
				return err
			}
			n, err := trnNumber(args[1])
			if err != nil {
				return err
			}
			return e.resolve(dir, args[0], n, args[2])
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

func (e *env) transactions(dir, qm string, active bool) ([]qmgr.Transaction, error) {
	cl, err := connect(dir, qm)
	if err != nil {
		return nil, err
	}
	return cl.Transactions(e.ctx, active)
}

func (e *env) resolve(dir, qm string, n uint64, action string) error {
	switch action {
	case qmgr.ResolveCommit, qmgr.ResolveBack, qmgr.ResolveForget:
	default:
		return fmt.Errorf("%q: use commit, backout or forget", action)
	}
	cl, err := connect(dir, qm)
	if err != nil {
		return err
	}
	return cl.Resolve(e.ctx, n, action)
}

// printTransactions always lists the queues of prepared units, and those of active ones with allQueues.
func (e *env) printTransactions(list []qmgr.Transaction, allQueues bool) error {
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
		if _, err := fmt.Fprintf(e.stdout, "%s %s\n   CONN(%s)\n", head, textfile.Escape(details), t.Conn); err != nil {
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

var dspmqtrnFlags = []mqFlag{{name: "-m="}, {name: "-e"}, {name: "-h"}, {name: "-i"}, {name: "-a"}, {name: "-q"}}

// dspmqtrn shows prepared transactions, with -h those that an operator has settled, with -a every unit of work. There are none that this
// queue manager coordinates itself (-i).
func (e *env) dspmqtrn(args []string) error {
	p, err := e.parseMQ("dspmqtrn", dspmqtrnFlags, args)
	if err != nil {
		return usageError(err)
	}
	dir, qm, err := trnQM(p)
	if err != nil {
		return coded(err, trnCodes)
	}
	everything := p.has("-a") || p.has("-q") && !p.has("-e") && !p.has("-h") && !p.has("-i") // -q alone means -a -q
	all, err := e.transactions(dir, qm, everything)
	if err != nil {
		return coded(err, trnCodes)
	}
	settled := p.has("-h") || everything
	prepared := p.has("-e") || everything || !p.has("-h") && !p.has("-i")
	var list []qmgr.Transaction
	for _, t := range all {
		if t.State == "PREPARED" && prepared || t.State != "PREPARED" && settled {
			list = append(list, t)
		}
	}
	if len(list) == 0 {
		return withCode(exitNoTransactions, fmt.Errorf("queue manager %s has no matching transactions", qm))
	}
	return e.printTransactions(list, p.has("-q"))
}

var rsvmqtrnFlags = []mqFlag{{name: "-m="}, {name: "-c="}, {name: "-b="}, {name: "-f="},
	{name: "-a", refused: "qmgrd does not coordinate transactions"},
	{name: "-r=", refused: "qmgrd does not coordinate resource managers"}}

// rsvmqtrn settles a transaction: -c commits, -b backs out, -f forgets.
func (e *env) rsvmqtrn(args []string) error {
	p, err := e.parseMQ("rsvmqtrn", rsvmqtrnFlags, args)
	if err != nil {
		return usageError(err)
	}
	var action, number string
	for flag, a := range map[string]string{"-c": qmgr.ResolveCommit, "-b": qmgr.ResolveBack, "-f": qmgr.ResolveForget} {
		v, ok := p.flags[flag]
		if !ok {
			continue
		}
		if action != "" {
			return usageError(errors.New("specify only one of -c, -b and -f"))
		}
		action, number = a, v
	}
	if action == "" {
		return usageError(errors.New("specify -c, -b or -f and a transaction number; dspmqtrn lists the transactions"))
	}
	n, err := trnNumber(number)
	if err != nil {
		return usageError(err)
	}
	dir, qm, err := trnQM(p)
	if err != nil {
		return coded(err, trnCodes)
	}
	err = e.resolve(dir, qm, n, action)
	var r *adminsock.Refusal
	if errors.As(err, &r) && r.RC == int32(mqi.MQRC_UOW_NOT_AVAILABLE) {
		return withCode(exitUnknownTrn, err)
	}
	return coded(err, trnCodes)
}

// trnQM is the queue manager of -m, or the default one.
func trnQM(p *parsed) (dir, qm string, err error) {
	if v, ok := p.flags["-m"]; ok {
		p.args = append(p.args, v)
	}
	return mqmName(p)
}
