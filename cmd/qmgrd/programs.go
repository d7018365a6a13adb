package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/group"
	"github.com/qmgrd/qmgrd/internal/paths"
	"github.com/qmgrd/qmgrd/internal/standby"
	"github.com/qmgrd/qmgrd/internal/web/api"
)

// The exit codes of the MQ programs (interface.md §1, from general knowledge). 71 is everything else that failed, as
// those programs report unexpected errors.
const exitUnexpected = 71

var (
	crtCodes = map[error]int{qmdir.ErrExists: 8, qmdir.ErrBadName: 72, qmdir.ErrBadOption: 36}
	strCodes = map[error]int{qmdir.ErrRunning: 5, qmdir.ErrNoSuch: 16, qmdir.ErrBadName: 72}
	endCodes = map[error]int{qmdir.ErrNotRunning: 40, qmdir.ErrNoSuch: 16, qmdir.ErrBadName: 72}
	dltCodes = map[error]int{qmdir.ErrRunning: 5, qmdir.ErrNoSuch: 16, qmdir.ErrBadName: 72}
	dspCodes = map[error]int{qmdir.ErrNoSuch: 72, qmdir.ErrBadName: 72}
)

// amqIDs are the message identifiers that scripts look for in what these programs say.
var amqIDs = []struct {
	err error
	id  string
}{{qmdir.ErrExists, "AMQ8110E"}, {qmdir.ErrNoSuch, "AMQ8118E"}, {qmdir.ErrNotRunning, "AMQ8146E"},
	{qmdir.ErrRunning, "AMQ8137E"}, {qmdir.ErrBadName, "AMQ8158E"}, {fs.ErrPermission, "AMQ8135E"}}

// coded gives a program's error its exit code and its message identifier.
func coded(err error, codes map[error]int) error {
	if err == nil {
		return nil
	}
	code := codeOf(err, codes, exitUnexpected)
	for _, m := range amqIDs {
		if errors.Is(err, m.err) {
			return withCode(code, fmt.Errorf("%s: %w", m.id, err))
		}
	}
	return withCode(code, err)
}

// usageError is a wrong command line; the MQ programs end with 36 then [?].
func usageError(err error) error { return &exitError{code: 36, err: err, usage: true} }

func (e *env) crtmqm(args []string) error {
	p, err := e.parseMQ("crtmqm", crtFlags, args)
	if err != nil {
		return usageError(err)
	}
	if len(p.args) != 1 {
		return usageError(errors.New("specify one queue manager"))
	}
	dir, err := paths.DataDir("")
	if err != nil {
		return coded(err, nil)
	}
	o := qmdir.CreateOptions{DataDir: dir, Name: p.args[0], DeadQ: p.flags["-u"], DefXmitQ: p.flags["-d"],
		Descr: p.flags["-c"], MQSCConfig: p.flags["-ic"], IniConfig: p.flags["-ii"], Variables: p.all["-iv"], Instance: p.flags["-lr"]}
	if p.has("-lr") && o.Instance == "" {
		return usageError(errors.New("flag -lr needs an instance name"))
	}
	if p.has("-t") {
		o.TriggerInterval = new(int)
	}
	for flag, to := range map[string]*int{"-p": &o.Port, "-x": &o.MaxUMsgs, "-h": &o.MaxHandles, "-t": o.TriggerInterval} {
		if v, ok := p.flags[flag]; ok {
			if *to, err = strconv.Atoi(v); err != nil {
				return usageError(fmt.Errorf("flag %s needs a number, not %q", flag, v))
			}
		}
	}
	if err := e.create(o); err != nil {
		return coded(err, crtCodes)
	}
	fmt.Fprintf(e.stdout, "IBM MQ queue manager '%s' created.\n", o.Name)
	if p.has("-q") {
		return coded(paths.SetDefault(dir, o.Name), nil)
	}
	return nil
}

func (e *env) strmqm(args []string) error {
	p, err := e.parseMQ("strmqm", strFlags, args)
	if err != nil {
		return usageError(err)
	}
	dir, qm, err := mqmName(p)
	if err != nil {
		return coded(err, strCodes)
	}
	e.warnOverridden("strmqm", p, "-e", "-c", "-x")
	e.warnOverridden("strmqm", p, "-c", "-x")
	switch {
	case p.has("-e"):
		return e.enableLevel(dir, qm, p.flags["-e"])
	case p.has("-c"):
		return coded(e.resetDefaults(dir, qm), strCodes)
	}
	err = e.start(startFlags{opt: daemon.Options{Name: qm, DataDir: dir, NoAutoStart: p.has("-ns"), Standby: p.has("-x")},
		detach: true, asMQ: true, level: "info"})
	switch {
	case errors.Is(err, daemon.ErrIsStandby):
		fmt.Fprintf(e.stdout, "A standby instance of queue manager '%s' has been started.\n", qm)
		return &exitError{code: exitIsStandby}
	case errors.Is(err, daemon.ErrIsReplica):
		fmt.Fprintf(e.stdout, "A replica instance of queue manager '%s' has been started.\n", qm)
		return &exitError{code: exitIsReplica}
	case errors.Is(err, standby.ErrThird):
		return withCode(exitThirdInstance, err)
	case err != nil:
		return coded(err, strCodes)
	}
	// Automation written for IBM MQ matches the first lines, and that for earlier releases the last.
	fmt.Fprintf(e.stdout, "IBM MQ queue manager '%s' starting.\nIBM MQ queue manager '%[1]s' started using V%s.\nqueue manager %[1]s started\n",
		qm, daemon.VRMF)
	return nil
}

// enableLevel is strmqm -e. Every supported level is always enabled. As in IBM MQ, the queue manager is not left running.
func (e *env) enableLevel(dir, qm, setting string) error {
	level, ok := strings.CutPrefix(strings.ToUpper(setting), "CMDLEVEL=")
	most, _ := strconv.Atoi(commandLevel())
	if n, err := strconv.Atoi(level); !ok || err != nil || n < 1 || n > most {
		return usageError(fmt.Errorf("-e %s: use CMDLEVEL= with a level up to %d", setting, most))
	}
	if _, err := qmdir.StatusOf(e.ctx, dir, qm); err != nil {
		return coded(err, strCodes)
	}
	fmt.Fprintf(e.stdout, "queue manager %s already has command level %d; it was not started\n", qm, most)
	return nil
}

// resetDefaults is strmqm -c: it starts the queue manager, replaces the SYSTEM objects and stops it again.
func (e *env) resetDefaults(dir, qm string) error {
	if err := e.actAsOwner(dir, qm); err != nil {
		return err
	}
	ctx, stop := context.WithCancel(e.ctx)
	defer stop()
	outcome := daemon.ErrCancelled
	err := daemon.Run(ctx, daemon.Options{Name: qm, DataDir: dir, NoAutoStart: true, ResetDefaults: true, OpenGroup: group.Open, Log: io.Discard,
		Ready: func() { outcome = nil; stop() }})
	err = cmp.Or(err, outcome)
	if err == nil {
		fmt.Fprintf(e.stdout, "default objects of %s replaced; the queue manager has ended\n", qm)
	}
	return err
}

func (e *env) endmqm(args []string) error {
	p, err := e.parseMQ("endmqm", endFlags, args)
	if err != nil {
		return usageError(err)
	}
	dir, qm, err := mqmName(p)
	if err != nil {
		return coded(err, endCodes)
	}
	mode, err := stopMode(p.has("-c"), p.has("-i"), p.has("-p"))
	if err != nil {
		return usageError(err)
	}
	if p.has("-s") || p.has("-x") {
		return e.endInstance(p, dir, qm, mode)
	}
	how := api.StopRequest{Mode: mode, Reconnect: p.has("-r")}
	for _, flag := range []string{"-t", "-tp"} {
		if v, ok := p.flags[flag]; ok {
			n, err := strconv.Atoi(v)
			if err != nil || n < 0 || p.has("-t") && p.has("-tp") {
				return usageError(errors.New("specify one of -t and -tp, with a number of seconds"))
			}
			if err := e.stopWithin(dir, qm, how, time.Duration(n)*time.Second, flag == "-tp"); err != nil {
				return coded(err, endCodes)
			}
			fmt.Fprintf(e.stdout, endedLines, qm)
			return nil
		}
	}
	// endmqm -i and -p return when the end is there, -c and no flag at once; -w waits.
	wait := p.has("-w") || mode != "quiesce"
	if err := e.stopWith(dir, qm, how, wait); err != nil {
		return coded(err, endCodes)
	}
	if wait {
		fmt.Fprintf(e.stdout, endedLines, qm)
	} else {
		fmt.Fprintf(e.stdout, "Quiesce request accepted.\nquiesce request accepted; queue manager %s will end when all work is complete\n", qm)
	}
	return nil
}

const endedLines = "IBM MQ queue manager '%s' ending.\nIBM MQ queue manager '%[1]s' ended.\nqueue manager %[1]s ended\n"

// immediateGrace is what an immediate stop may take before -tp ends the process.
const immediateGrace = 3 * time.Second

// stopWithin asks for an end in one way, and for a harder one when the time is over: immediate, then with hard
// preemptive.
func (e *env) stopWithin(dir, qm string, how api.StopRequest, limit time.Duration, hard bool) error {
	ended := qmdir.EndWaiter(dir, qm)
	if err := e.stopWith(dir, qm, how, false); err != nil {
		return err
	}
	defer e.reportQuiesce(dir, qm)()
	steps := []string{"immediate"}
	if hard {
		steps = append(steps, "preemptive")
	}
	for _, next := range steps {
		ctx, cancel := context.WithTimeout(e.ctx, limit)
		err := ended(ctx)
		cancel()
		if err == nil {
			return nil
		}
		if !errors.Is(err, context.DeadlineExceeded) || e.ctx.Err() != nil {
			return err
		}
		if err := e.stop(dir, qm, next, false); err != nil && !errors.Is(err, qmdir.ErrNotRunning) {
			return err
		}
		limit = immediateGrace
	}
	return ended(e.ctx)
}

// dspmqShows are the attributes that dspmq -o adds, in the order in which they are printed.
var dspmqShows = map[string][]string{"all": {"STATUS", "DEFAULT", "STANDBY", "INSTNAME", "INSTPATH", "INSTVER"},
	"status": {"STATUS"}, "default": {"DEFAULT"}, "standby": {"STANDBY"}, "installation": {"INSTNAME", "INSTPATH", "INSTVER"},
	"nativeha": {"ROLE"}}

func (e *env) dspmq(args []string) error {
	p, err := e.parseMQ("dspmq", dspmqFlags, args)
	if err != nil {
		return usageError(err)
	}
	if len(p.args) > 1 || len(p.args) == 1 && p.has("-m") {
		return usageError(fmt.Errorf("unexpected argument %q", p.args[len(p.args)-1]))
	}
	show := map[string]bool{}
	for _, o := range p.all["-o"] {
		keys, ok := dspmqShows[strings.ToLower(o)]
		if !ok {
			return usageError(fmt.Errorf("-o %s is not supported: use all, status, default, standby, installation or nativeha", o))
		}
		for _, k := range keys {
			show[k] = true
		}
	}
	if len(show) == 0 || p.has("-s") {
		show["STATUS"] = true
	}
	dir, err := paths.DataDir("")
	if err != nil {
		return coded(err, nil)
	}
	list, err := e.dspmqList(dir, cmp.Or(append(p.args, p.flags["-m"])...))
	if err != nil {
		return coded(err, dspCodes)
	}
	def, err := paths.Default(dir)
	if err != nil {
		return coded(err, nil)
	}
	word, install := func(s string) string { return s }, ""
	if p.has("-n") { // the untranslated words are in capitals
		word = strings.ToUpper
	}
	if show["INSTPATH"] {
		install = installPath(dir)
	}
	for _, st := range list {
		if p.has("-a") && st.PID == 0 && len(st.Instances) == 0 {
			continue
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
		if show["ROLE"] || st.NativeHA != nil && slices.ContainsFunc(p.all["-o"], func(o string) bool { return strings.EqualFold(o, "all") }) {
			line += nativeHAFields(st.NativeHA, word)
		}
		fmt.Fprintln(e.stdout, line)
		if st.NativeHA != nil && st.NativeHA.Groups != nil && p.has("-g") {
			e.printGroups(st.NativeHA.Groups, word)
		}
		if st.NativeHA != nil && p.has("-x") {
			e.printInstances(st.NativeHA, word)
			continue
		}
		if len(st.Instances) == 0 && st.PID != 0 {
			st.Instances = []api.Instance{{Host: standby.Host(), Mode: "Active"}}
		}
		for _, instance := range st.Instances {
			if p.has("-x") {
				fmt.Fprintf(e.stdout, "    INSTANCE(%s) MODE(%s)\n", instance.Host, word(instance.Mode))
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
func (e *env) dspmqList(dir, name string) ([]api.Status, error) {
	if name != "" && !strings.ContainsAny(name, "*?") {
		return e.statuses(dir, []string{name})
	}
	list, err := e.statuses(dir, nil)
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
		return nil, fmt.Errorf("%w: %s in %s", qmdir.ErrNoSuch, name, dir)
	}
	return out, nil
}

func (e *env) dltmqm(args []string) error {
	p, err := e.parseMQ("dltmqm", dltFlags, args)
	if err != nil {
		return usageError(err)
	}
	if len(p.args) != 1 {
		return usageError(errors.New("specify one queue manager"))
	}
	dir, err := paths.DataDir("")
	if err != nil {
		return coded(err, nil)
	}
	if err := e.remove(dir, p.args[0], false); err != nil {
		return coded(err, dltCodes)
	}
	fmt.Fprintf(e.stdout, "IBM MQ queue manager '%s' deleted.\n", p.args[0])
	return nil
}

func (e *env) chkmqready(args []string) error {
	err := e.probe((*api.Client).Ready, args, hasPort)
	if err == nil {
		return nil
	}
	switch st := e.inactiveInstance(args); {
	case st == nil:
		return err
	case st.Status == lifecycle.StatusLeader: // the other group's connection must be routed to it
		return nil
	}
	return withCode(exitNotActive, err)
}

func (e *env) chkmqstarted(args []string) error {
	if st := e.inactiveInstance(args); st != nil {
		return replicaStarted(st.NativeHA)
	}
	if e.isStarting(args) { // a long recovery must not get the container killed
		return e.probeInstance((*api.Client).Healthy, args)
	}
	return e.probeInstance((*api.Client).Ready, args)
}

func (e *env) chkmqhealthy(args []string) error { return e.probeInstance((*api.Client).Healthy, args) }

// hasPort fails where clients find no port open, as the vendor's chkmqready does. Who may not ask for the status, is told
// what /readyz says.
func hasPort(ctx context.Context, cl *api.Client) error {
	st, err := cl.Status(ctx)
	if err != nil {
		return nil
	}
	if len(st.Listeners)+st.AMQPPorts == 0 {
		return errors.New("no port is open for clients; use START LISTENER, or start with --listen")
	}
	return nil
}

// question is what a probe asks a queue manager.
type question func(*api.Client, context.Context) error

// probe ends with 0 or 1, as a container's probes expect. also is asked when the answer was yes.
func (e *env) probe(ask question, args []string, also func(context.Context, *api.Client) error) error {
	dir, qm, err := mqmName(&parsed{args: args})
	if err != nil {
		return withCode(1, err)
	}
	cl, err := connect(dir, qm)
	if err != nil {
		return withCode(1, err)
	}
	if err := ask(cl, e.ctx); err != nil {
		return withCode(1, err)
	}
	if also != nil {
		if err := also(e.ctx, cl); err != nil {
			return withCode(1, err)
		}
	}
	return nil
}
