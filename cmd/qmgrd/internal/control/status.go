package control

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/internal/contexts"
	"github.com/qmgrd/qmgrd/cmd/internal/many"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/nativeha"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/ha/recovery/history"
	"github.com/qmgrd/qmgrd/internal/ha/standby"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// StatusCommand returns qmgrd status.
func StatusCommand(e *cli.Env) *cobra.Command {
	var asJSON bool
	c := &cobra.Command{Use: "status [QM]", Short: "show queue manager status", Args: cobra.MaximumNArgs(1),
		Example: cli.Examples("qmgrd status", "qmgrd status QM1 --json"),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := cli.DataDir(c)
			if err != nil {
				return err
			}
			if contexts.SelectsSeveral(cmp.Or(args...)) {
				return printSeveralStatuses(e, args[0], asJSON)
			}
			find := statuses
			if contexts.Selects(cmp.Or(args...)) {
				find = remoteStatus
			}
			list, err := find(e, dir, args)
			if err != nil {
				return err
			}
			if !contexts.Selects(cmp.Or(args...)) {
				for i := range list {
					warnOfOtherRelease(&list[i])
				}
			}
			if asJSON {
				return json.NewEncoder(e.MessageOutput(true)).Encode(list)
			}
			printStatuses(e, list)
			return nil
		}}
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON, including the process ID, socket and addresses")
	return c
}

// printSeveralStatuses prints a line, or a JSON object, for each context.
func printSeveralStatuses(e *cli.Env, list string, asJSON bool) error {
	return e.Each(list, many.Output{JSON: asJSON}, func(e *cli.Env, qm string) error {
		one, err := remoteStatus(e, "", []string{qm})
		switch {
		case err != nil:
			return err
		case asJSON:
			return e.PrintJSON(one[0], "")
		}
		printStatuses(e, one)
		return nil
	})
}

func statuses(e *cli.Env, dir string, names []string) ([]api.Status, error) {
	if len(names) == 0 {
		return qmdir.Statuses(e.Ctx, dir)
	}
	st, err := qmdir.StatusOf(e.Ctx, dir, names[0])
	return []api.Status{st}, err
}

// remoteStatus asks the queue manager of a context.
func remoteStatus(e *cli.Env, dir string, names []string) ([]api.Status, error) {
	cl, err := cli.Reach(dir, names[0])
	if err != nil {
		return nil, err
	}
	st, err := cl.Status(e.Ctx)
	return []api.Status{st}, err
}

func printStatuses(e *cli.Env, list []api.Status) {
	for _, st := range list {
		fmt.Fprintf(e.Stdout, "QMNAME(%s) STATUS(%s)", st.Name, st.Status)
		if st.NativeHA != nil {
			fmt.Fprint(e.Stdout, nativeHAFields(st.NativeHA, func(word string) string { return word }))
		}
		fmt.Fprintln(e.Stdout)
		if e.PrintsToTerminal() {
			printRelease(e, st)
			printAddresses(e.Stdout, st)
			printCertificates(e.Stdout, st)
		}
		printStatusWarnings(e, st)
	}
}

func printRelease(e *cli.Env, st api.Status) {
	if st.Version != "" {
		fmt.Fprintf(e.Stdout, "  Release   %s\n", st.Version)
	}
}

// warnOfOtherRelease compares a local queue manager with this program, because installing a package restarts nothing.
func warnOfOtherRelease(st *api.Status) {
	if st.Version != "" && st.Version != daemon.Version {
		st.Warnings = append(st.Warnings, fmt.Sprintf(
			"release %s is running, but the installed program is %s; restart the queue manager to use it", st.Version, daemon.Version))
	}
}

func printStatusWarnings(e *cli.Env, st api.Status) {
	for _, w := range st.Warnings {
		fmt.Fprintf(e.Stderr, "%s: %s\n", st.Name, w)
	}
}

var dspCodes = map[error]int{qmdir.ErrNoSuch: 72, qmdir.ErrBadName: 72}

// dspmqShows are the attributes that dspmq -o adds, in the order in which they are printed.
var dspmqShows = map[string][]string{"all": {"STATUS", "DEFAULT", "STANDBY", "INSTNAME", "INSTPATH", "INSTVER"},
	"status": {"STATUS"}, "default": {"DEFAULT"}, "standby": {"STANDBY"}, "installation": {"INSTNAME", "INSTPATH", "INSTVER"},
	"nativeha": {"ROLE"}}

// Dspmq is the MQ program dspmq.
var Dspmq = &cli.Program{
	Name:  "dspmq",
	Usage: "dspmq [-m QM] [-a] [-o all|status|default|standby|installation|nativeha] [-s] [-x] [-g] [-n]",
	Flags: []cli.Flag{
		{Name: "-m", HasValue: true}, {Name: "-a"}, {Name: "-o", HasValue: true, Repeats: true}, {Name: "-x"}, {Name: "-g"},
		{Name: "-n"}, {Name: "-s"}, {Name: "-f", Ignored: true}, {Name: "-i", HasValue: true, Refused: "qmgrd has no installations"},
		{Name: "-c", Refused: "deleted queue managers are not recorded"},
	},
	Run: dspmq,
	Help: `List the queue managers and their status.

Options:
  -m QM     only this queue manager; the name may have * and ?
  -a        only those that are running
  -o FIELD  show status (the default), default, standby, installation, nativeha or
            all; may be repeated
  -s        show the status as well
  -x        add a line for each instance
  -g        list the live group and the recovery group
  -n        print the values in capitals, for scripts

Exit codes:
  36  the arguments are invalid
  72  the queue manager does not exist

Examples:
  dspmq
  dspmq -m QM1 -o nativeha -x`,
}

func dspmq(e *cli.Env, p *cli.Parsed) error {
	if len(p.Args) > 1 || len(p.Args) == 1 && p.Has("-m") {
		return cli.UsageError(fmt.Errorf("unexpected argument %q", p.Args[len(p.Args)-1]))
	}
	show := map[string]bool{}
	for _, o := range p.All["-o"] {
		keys, ok := dspmqShows[strings.ToLower(o)]
		if !ok {
			return cli.UsageError(fmt.Errorf("-o %s is not supported: use all, status, default, standby, installation or nativeha", o))
		}
		for _, k := range keys {
			show[k] = true
		}
	}
	if len(show) == 0 || p.Has("-s") {
		show["STATUS"] = true
	}
	dir, err := paths.DataDir("")
	if err != nil {
		return cli.Coded(err, nil)
	}
	name := cmp.Or(append(p.Args, p.Flags["-m"])...)
	list, err := dspmqList(e, dir, name)
	if errors.Is(err, qmdir.ErrNoSuch) { // scripts look for this identifier at the start of the output
		line := "AMQ7048E: No queue manager has this name."
		if strings.ContainsAny(name, "*?") {
			line = "AMQ8919E: No queue manager's name matches this pattern."
		}
		fmt.Fprintln(e.Stderr, line)
	}
	if err != nil {
		return cli.Coded(err, dspCodes)
	}
	def, err := paths.Default(dir)
	if err != nil {
		return cli.Coded(err, nil)
	}
	word, install := func(s string) string { return s }, ""
	if p.Has("-n") { // the untranslated words are in capitals
		word = strings.ToUpper
	}
	if show["INSTPATH"] {
		install = e.InstallPath(dir)
	}
	for _, st := range list {
		if p.Has("-a") && st.PID == 0 && len(st.Instances) == 0 {
			continue
		}
		if st.Status == lifecycle.StatusNotAvailable && paths.DataPath(dir, st.Name) != "" {
			printStatusWarnings(e, st)
		}
		permitted := "Not permitted"
		if len(st.Instances) > 0 {
			permitted = "Permitted"
		}
		line := fmt.Sprintf("%-57s", "QMNAME("+st.Name+")")
		for _, c := range [][2]string{{"STATUS", word(st.Status)}, {"DEFAULT", word(yesNo(st.Name == def))},
			{"STANDBY", word(permitted)}, {"INSTNAME", paths.InstallationName}, {"INSTPATH", install},
			{"INSTVER", daemon.VRMF}} {
			if show[c[0]] {
				line += " " + c[0] + "(" + c[1] + ")"
			}
		}
		if show["ROLE"] || st.NativeHA != nil && slices.ContainsFunc(p.All["-o"], func(o string) bool { return strings.EqualFold(o, "all") }) {
			line += nativeHAFields(st.NativeHA, word)
		}
		fmt.Fprintln(e.Stdout, line)
		if st.NativeHA != nil && st.NativeHA.Groups != nil && p.Has("-g") {
			printGroups(e, st.NativeHA.Groups, word)
		}
		if st.NativeHA != nil && p.Has("-x") {
			printInstances(e, st.NativeHA, word)
			continue
		}
		if len(st.Instances) == 0 && st.PID != 0 {
			st.Instances = []api.Instance{{Host: standby.Host(), Mode: "Active"}}
		}
		for _, instance := range st.Instances {
			if p.Has("-x") {
				fmt.Fprintf(e.Stdout, "    INSTANCE(%s) MODE(%s)\n", instance.Host, word(instance.Mode))
			}
		}
	}
	return nil
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// dspmqList finds one queue manager, those that a generic name fits, or all.
func dspmqList(e *cli.Env, dir, name string) ([]api.Status, error) {
	if name != "" && !strings.ContainsAny(name, "*?") {
		return statuses(e, dir, []string{name})
	}
	list, err := statuses(e, dir, nil)
	if err != nil {
		return nil, err
	}
	pattern, err := regexp.Compile("^" + strings.NewReplacer(`\*`, ".*", `\?`, ".").Replace(regexp.QuoteMeta(cmp.Or(name, "*"))) + "$")
	if err != nil {
		return nil, err
	}
	out := list[:0]
	for _, st := range list {
		if pattern.MatchString(st.Name) {
			out = append(out, st)
		}
	}
	if len(out) == 0 && name != "" {
		return nil, &qmdir.NoSuchError{Name: name, Dir: dir}
	}
	return out, nil
}

// nativeHAFields is what dspmq -o nativeha adds to a queue manager's line. word applies -n.
func nativeHAFields(ha *api.NativeHA, word func(string) string) string {
	if ha == nil {
		return " ROLE(" + word("Not configured") + ")"
	}
	local := ha.Local()
	return fmt.Sprintf(" ROLE(%s) INSTANCE(%s) INSYNC(%s) QUORUM(%s)", word(local.Role), ha.Instance, word(yesNo(local.InSync)), ha.Quorum()) +
		groupFields(ha.Groups, word)
}

// printInstances prints the lines of dspmq -x.
func printInstances(e *cli.Env, ha *api.NativeHA, word func(string) string) {
	for _, each := range ha.Instances {
		host, _, _ := net.SplitHostPort(each.Address)
		backlog, date, clock := word("Unknown"), "", ""
		if each.Connected {
			backlog = strconv.FormatUint(api.Kilobytes(each.Backlog), 10)
		}
		if !each.Heard.IsZero() {
			date, clock = objdef.MQDate(each.Heard.Local()), objdef.MQTime(each.Heard.Local())
		}
		fmt.Fprintf(e.Stdout, " INSTANCE(%s) ROLE(%s) REPLADDR(%s) CONNACTV(%s) INSYNC(%s) BACKLOG(%s) CONNINST(%s) ALTDATE(%s) ALTTIME(%s)\n",
			each.Name, word(each.Role), host, word(yesNo(each.Connected)), word(yesNo(each.InSync)), backlog, word(yesNo(each.Reachable)), date, clock)
	}
}

// groupFields is what dspmq -o nativeha adds for a linked group.
func groupFields(s *recovery.Status, word func(string) string) string {
	if s == nil {
		return ""
	}
	return fmt.Sprintf(" GRPLSN(%s) GRPNAME(%s) GRPROLE(%s)", nativeha.LogPosition(s.Local.Index), s.Local.Name, word(string(s.Local.Role)))
}

// printGroups prints the lines of dspmq -g.
func printGroups(e *cli.Env, s *recovery.Status, word func(string) string) {
	for i, g := range []recovery.Group{s.Local, s.Remote} {
		line := fmt.Sprintf(" GRPNAME(%s) GRPROLE(%s) GRPADDR(%s) GRPVER(%s)", g.Name, word(string(g.Role)), g.Address, g.Version)
		if i > 0 {
			line += " CONNGRP(" + word(yesNo(s.Connected)) + ")"
		}
		at := word("Unknown")
		if !g.Time.IsZero() {
			at = g.Time.Format("2006-01-02T15:04:05.000Z")
		}
		line += fmt.Sprintf(" GRSTATUS(%s) RCOVLSN(%s) RCOVTIME(%s)", word(s.Status), nativeha.LogPosition(g.Index), at)
		if g.Role != history.Live {
			line += fmt.Sprintf(" BACKLOG(%d) INSYNC(%s) LAG(%.1f)", api.Kilobytes(s.Backlog), word(yesNo(s.Status == recovery.Normal)), s.Lag)
		}
		fmt.Fprintln(e.Stdout, textfile.Escape(line))
	}
}
