package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"

	"github.com/rs/zerolog"
	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/export"
	"github.com/qmgrd/qmgrd/internal/group"
	"github.com/qmgrd/qmgrd/internal/paths"
	"github.com/qmgrd/qmgrd/internal/systemd"
	"github.com/qmgrd/qmgrd/internal/vfs"
	"github.com/qmgrd/qmgrd/internal/web/api"
)

func (e *env) createCmd() *cobra.Command {
	var o qmdir.CreateOptions
	var member groupFlags
	c := &cobra.Command{Use: "create QM", Short: "create a queue manager", Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			var err error
			if o.DataDir, err = dataDir(c); err != nil {
				return err
			}
			if c.Flags().Changed("instance") && o.Instance == "" {
				return errors.New("--instance needs a name")
			}
			o.Name = args[0]
			return e.createMember(o, member)
		}}
	member.register(c)
	c.Flags().StringVar(&o.Instance, "instance", "", "create the instance with this `name` of a replicated queue manager (crtmqm -lr)")
	c.MarkFlagsMutuallyExclusive("instance", "qsg")
	c.Flags().StringVarP(&o.DeadQ, "dead-letter-queue", "u", "", "`queue` for messages that cannot be delivered")
	c.Flags().StringVarP(&o.DefXmitQ, "default-transmission-queue", "d", "", "default transmission `queue`")
	c.Flags().IntVarP(&o.Port, "port", "p", 0, "define a listener on `port` that starts with the queue manager")
	return c
}

func (e *env) create(o qmdir.CreateOptions) error {
	if err := e.actAsOwner(o.DataDir, o.Name); err != nil {
		return err
	}
	n, err := qmdir.Create(e.ctx, o)
	if err != nil {
		return err
	}
	fmt.Fprintf(e.stdout, "queue manager %s created in %s\n", o.Name, o.DataDir)
	fmt.Fprintf(e.stdout, "default objects of %s: %d created. 0 replaced. 0 failed.\n", o.Name, n)
	if o.Instance != "" {
		fmt.Fprintf(e.stdout, "before you start it, add a NativeHAInstance stanza for each of the three instances to %s\n",
			filepath.Join(paths.Dir(o.DataDir, o.Name), "qm.ini"))
		fmt.Fprintln(e.stdout, "a group of one needs GroupName and a NativeHARecoveryGroup stanza instead")
	}
	return nil
}

// startFlags are the flags of start, and what they were given as, for a detached child.
type startFlags struct {
	opt       daemon.Options
	detach    bool
	temporary bool
	asMQ      bool // strmqm reports a standby by its exit code
	level     string
}

func (e *env) startCmd() *cobra.Command {
	var f startFlags
	c := &cobra.Command{Use: "start [QM]", Short: "run a queue manager", Args: cobra.MaximumNArgs(1),
		Long: "start runs a queue manager in the foreground. It prints one line, ready, on standard output when it\n" +
			"accepts connections, and logs to standard error. SIGINT requests a quiesced shutdown, SIGTERM an immediate\n" +
			"shutdown, and a second signal a preemptive shutdown.\n\n" +
			"QM defaults to $MQ_QMGR_NAME, which is created if necessary (for containers). --dev creates the objects and\n" +
			"users that tutorials assume, and runs the scripts in /etc/mqm; see docs/dev-setup.md.\n\n" +
			"--temporary runs a new queue manager for tests, on free loopback ports and without passwords. It prints its\n" +
			"addresses as one line of JSON, and deletes its data when standard input closes or on a signal; see docs/testing.md.",
		RunE: func(c *cobra.Command, args []string) error {
			if f.temporary {
				return e.startTemporary(c, args, f)
			}
			var err error
			if f.opt.DataDir, err = dataDir(c); err != nil {
				return err
			}
			if len(args) == 0 {
				if err := nameFromEnv(&f.opt); err != nil {
					return err
				}
				return e.start(f)
			}
			f.opt.Name = args[0]
			return e.start(f)
		}}
	c.Flags().BoolVar(&f.opt.Create, "create", false, "create the queue manager if it does not exist")
	c.Flags().BoolVar(&f.temporary, "temporary", false, "run a throwaway queue manager for tests (default name QM1, default log level warn)")
	c.Flags().BoolVar(&f.opt.Dev, "dev", false, "create the developer objects and users (passwords: MQ_APP_PASSWORD, MQ_ADMIN_PASSWORD)")
	c.Flags().StringVar(&f.opt.Listen, "listen", "", "listen for clients and channels at `host:port`")
	c.Flags().StringVar(&f.opt.HTTP, "http", "", "serve the REST API over HTTPS at `host:port`")
	c.Flags().BoolVar(&f.opt.HTTPInsecure, "http-insecure", false, "serve --http without TLS or login (loopback only)")
	c.Flags().StringArrayVar(&f.opt.Scripts, "mqsc", nil, "run this MQSC `file`, or a directory's *.mqsc files, before accepting connections; may be repeated")
	c.Flags().BoolVar(&f.opt.Lenient, "mqsc-lenient", false, "log failed --mqsc commands and continue")
	c.Flags().BoolVar(&f.opt.LowLatency, "low-latency", false, "keep CPUs out of idle states under heavy client traffic (/dev/cpu_dma_latency)")
	c.Flags().BoolVar(&f.opt.AcceptLoss, "accept-loss", false, "start despite damaged data, discarding damaged messages, and the log from its first damage on")
	c.Flags().BoolVar(&f.opt.NoAutoStart, "no-autostart", false, "do not start listeners, services, channels, flows or the command server (strmqm -ns)")
	c.Flags().BoolVar(&f.opt.Standby, "standby", false, "permit a standby instance, or become it if another instance is active (strmqm -x)")
	c.Flags().BoolVar(&f.detach, "detach", false, "run in the background; return when the queue manager is ready")
	c.Flags().StringVar(&f.level, "log-level", "info", "debug, info, warn or error")
	return c
}

// nameFromEnv takes what a container is told by its environment. LICENSE is for the vendor's image; it needs no answer
// here.
func nameFromEnv(o *daemon.Options) error {
	if o.Name = os.Getenv("MQ_QMGR_NAME"); o.Name == "" {
		return errors.New("specify a queue manager name, or set MQ_QMGR_NAME")
	}
	o.Create, o.Container = true, true
	return nil
}

func (f *startFlags) logLevel() (zerolog.Level, error) {
	level, err := zerolog.ParseLevel(f.level)
	if err != nil {
		return level, fmt.Errorf("--log-level %s: use debug, info, warn or error", f.level)
	}
	return level, nil
}

func (e *env) start(f startFlags) error {
	level, err := f.logLevel()
	if err != nil {
		return err
	}
	f.opt.LogLevel = level
	f.opt.Standby = f.opt.Standby || (f.opt.Container || f.opt.Dev) && paths.MultiInstance()
	if f.detach {
		err := e.startInBackground(f)
		if errors.Is(err, daemon.ErrIsStandby) && !f.asMQ {
			fmt.Fprintf(e.stdout, "a standby instance of queue manager %s was started\n", f.opt.Name)
			return nil
		}
		if errors.Is(err, daemon.ErrIsReplica) && !f.asMQ {
			fmt.Fprintf(e.stdout, "a replica instance of queue manager %s was started\n", f.opt.Name)
			return nil
		}
		return e.warnings(f, err)
	}
	if err := e.actAsOwner(f.opt.DataDir, f.opt.Name); err != nil {
		return err
	}
	f.opt.Unit = os.Getenv(systemd.UnitVariable)
	os.Unsetenv(systemd.UnitVariable) // the programs of services are not the unit
	parent := daemon.NewDetached()
	signals := daemon.CatchStopSignals()
	defer signals.Release()
	ctx, cancel := context.WithCancel(e.ctx)
	defer cancel()
	e.outliveReaders()
	f.opt.Log = e.stderr
	f.opt.Exit = func(code int) { e.flush(); os.Exit(code) }
	f.opt.InstallPath = sync.OnceValue(func() string { return installPath(f.opt.DataDir) })
	f.opt.StandbyLog = e.stderr
	f.opt.OnStandby = func() {
		if parent != nil {
			parent.Standby()
			return
		}
		e.flush()
		fmt.Fprintln(e.stdout, "standby")
	}
	f.opt.OnReplica = func() {
		if parent != nil {
			parent.Replica()
			return
		}
		e.flush()
		fmt.Fprintln(e.stdout, "replica")
	}
	f.opt.Restart = func() error {
		e.flush()
		variables := []string{"QMGRD_DATA=" + f.opt.DataDir} // the default depends on the user, which may have changed
		if parent != nil {
			parent.Replica() // it may still be waiting
			variables = append(variables, daemon.RestartedDetached)
		}
		return signals.RestartProcess(variables...)
	}
	if parent != nil && f.opt.Standby {
		f.opt.Log = newLateLog(func() (io.WriteCloser, error) { return parent.Log(f.opt.DataDir, f.opt.Name) })
	} else if parent != nil {
		log, err := parent.Log(f.opt.DataDir, f.opt.Name)
		if err != nil {
			parent.Failed(err)
			return err
		}
		defer log.Close()
		f.opt.Log = log
	}
	f.opt.Stops = daemon.ForwardSignals(ctx, signals.C)
	started := false
	f.opt.Ready = func() {
		started = true
		if parent != nil {
			parent.Ready()
			return
		}
		e.flush()
		fmt.Fprintln(e.stdout, "ready")
	}
	f.opt.OpenGroup = group.Open
	err = daemon.Run(ctx, f.opt)
	switch {
	case err == nil && parent != nil && !started:
		parent.Failed(daemon.ErrCancelled)
	case err == nil:
		return nil
	case parent != nil && !started:
		parent.Failed(err)
	case errors.Is(err, qmdir.ErrStore):
		return withCode(exitRefused, err)
	case f.opt.Unit != "" && errors.Is(err, qmdir.ErrRunning) && qmdir.HasProcess(ctx, f.opt.DataDir, f.opt.Name):
		return withCode(exitRunsOutsideUnit, fmt.Errorf("%w; stop that process, then start %s again", err, f.opt.Unit))
	}
	return err
}

// startDetached makes the manager here, where its failure can be shown, and starts this program again for the rest.
func (e *env) startDetached(f startFlags) error {
	_, err := qmdir.StatusOf(e.ctx, f.opt.DataDir, f.opt.Name)
	if errors.Is(err, qmdir.ErrNoSuch) && f.opt.Create {
		_, err = qmdir.Create(e.ctx, f.opt.Creation())
		if errors.Is(err, qmdir.ErrExists) {
			err = nil // somebody else has just made it; whose start came first is told below
		}
	}
	if err != nil {
		return err
	}
	scripts, err := daemon.AbsArgs(f.opt.Scripts)
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	args := []string{"start", "--data", f.opt.DataDir, "--log-level", f.level}
	if !f.opt.Container { // else the child reads the name from the environment too
		args = append(args, f.opt.Name)
	}
	if f.opt.NoAutoStart {
		args = append(args, "--no-autostart")
	}
	if f.opt.Listen != "" {
		args = append(args, "--listen", f.opt.Listen)
	}
	if f.opt.Dev {
		args = append(args, "--dev")
	}
	if f.opt.LowLatency {
		args = append(args, "--low-latency")
	}
	if f.opt.HTTP != "" {
		args = append(args, "--http", f.opt.HTTP)
	}
	if f.opt.HTTPInsecure {
		args = append(args, "--http-insecure")
	}
	for _, s := range scripts {
		args = append(args, "--mqsc", s)
	}
	if f.opt.Lenient {
		args = append(args, "--mqsc-lenient")
	}
	if f.opt.AcceptLoss {
		args = append(args, "--accept-loss")
	}
	if f.opt.Standby {
		args = append(args, "--standby")
	}
	err = daemon.Detach(e.ctx, f.opt.DataDir, f.opt.Name, self, args, f.opt.Standby)
	if err == nil && f.opt.AcceptLoss {
		fmt.Fprintf(e.stderr, "Any data that was discarded is listed as AMQ7048W in %s\n", daemon.DetachedLog(f.opt.DataDir, f.opt.Name))
	}
	return err
}

func (e *env) stopCmd() *cobra.Command {
	var quiesce, immediate, preempt, wait, reconnect, switchover, standbyOnly bool
	c := &cobra.Command{Use: "stop QM", Short: "stop a queue manager", Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := dataDir(c)
			if err != nil {
				return err
			}
			mode, err := stopMode(quiesce, immediate, preempt)
			if err != nil {
				return err
			}
			if standbyOnly || switchover {
				if st, err := qmdir.StatusOf(e.ctx, dir, args[0]); err == nil && st.NativeHA != nil {
					return e.stopInstance(dir, args[0], st.NativeHA, switchover, mode, wait || standbyOnly)
				}
			}
			switch {
			case standbyOnly:
				return qmdir.EndStandby(e.ctx, dir, args[0])
			case switchover:
				return e.switchOver(dir, args[0], mode, wait)
			}
			return e.stopWith(dir, args[0], api.StopRequest{Mode: mode, Reconnect: reconnect}, wait)
		}}
	c.Flags().BoolVarP(&switchover, "switchover", "s", false, "let the standby instance or a replica take over")
	c.Flags().BoolVarP(&standbyOnly, "standby", "x", false, "stop only the standby instance, or this replica")
	c.MarkFlagsMutuallyExclusive("switchover", "standby")
	c.Flags().BoolVarP(&quiesce, "quiesce", "c", false, "wait for local programs, and give clients a few seconds to disconnect (default)")
	c.Flags().BoolVarP(&immediate, "immediate", "i", false, "stop immediately: interrupt calls and back out units of work")
	c.Flags().BoolVarP(&preempt, "preemptive", "p", false, "stop without waiting for applications or calls; NPMCLASS(HIGH) messages are not saved")
	c.Flags().BoolVarP(&wait, "wait", "w", false, "return when the queue manager has ended")
	c.Flags().BoolVarP(&reconnect, "reconnect", "r", false, "tell reconnectable clients to reconnect")
	return c
}

func stopMode(quiesce, immediate, preempt bool) (string, error) {
	n, mode := 0, "quiesce"
	for _, m := range []struct {
		on   bool
		word string
	}{{quiesce, "quiesce"}, {immediate, "immediate"}, {preempt, "preemptive"}} {
		if m.on {
			n++
			mode = m.word
		}
	}
	if n > 1 {
		return "", errors.New("specify only one of -c, -i and -p")
	}
	return mode, nil
}

func (e *env) stop(dir, qm, mode string, wait bool) error {
	return e.stopWith(dir, qm, api.StopRequest{Mode: mode}, wait)
}

func (e *env) stopWith(dir, qm string, how api.StopRequest, wait bool) error {
	if host := qmdir.ActiveElsewhere(dir, qm); host != "" {
		return fmt.Errorf("the active instance of %s runs on %s; stop it there, or stop the standby with -x", qm, host)
	}
	cl, err := connect(dir, qm)
	if err != nil {
		return e.noteRestart(dir, qm, err)
	}
	ended := qmdir.EndWaiter(dir, qm)
	if err := cl.Stop(e.ctx, how); err != nil {
		return e.noteRestart(dir, qm, err)
	}
	if wait {
		defer e.reportQuiesce(dir, qm)()
		return ended(e.ctx)
	}
	return nil
}

func (e *env) statusCmd() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{Use: "status [QM]", Short: "show queue manager status", Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := dataDir(c)
			if err != nil {
				return err
			}
			list, err := e.statuses(dir, args)
			if err != nil {
				return err
			}
			if asJSON {
				return json.NewEncoder(e.messageOutput(true)).Encode(list)
			}
			e.printStatuses(list)
			return nil
		}}
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON, including the process ID, socket and addresses")
	return c
}

func (e *env) statuses(dir string, names []string) ([]api.Status, error) {
	if len(names) == 0 {
		return qmdir.Statuses(e.ctx, dir)
	}
	st, err := qmdir.StatusOf(e.ctx, dir, names[0])
	return []api.Status{st}, err
}

func (e *env) printStatuses(list []api.Status) {
	for _, st := range list {
		fmt.Fprintf(e.stdout, "QMNAME(%s) STATUS(%s)", st.Name, st.Status)
		if st.NativeHA != nil {
			fmt.Fprint(e.stdout, nativeHAFields(st.NativeHA, func(word string) string { return word }))
		}
		fmt.Fprintln(e.stdout)
		for _, w := range st.Warnings {
			fmt.Fprintf(e.stderr, "%s: %s\n", st.Name, w)
		}
	}
}

func (e *env) deleteCmd() *cobra.Command {
	var force bool
	c := &cobra.Command{Use: "delete QM", Short: "delete a stopped queue manager and all its messages",
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := dataDir(c)
			if err != nil {
				return err
			}
			return e.remove(dir, args[0], force)
		}}
	c.Flags().BoolVar(&force, "force", false, "delete it even if its queue-sharing group may depend on it")
	return c
}

func (e *env) remove(dir, qm string, force bool) error {
	member, notMember := loadMember(dir, qm)
	if notMember == nil && !force {
		if err := group.CheckDelete(member); err != nil {
			return withCode(exitRefused, err)
		}
	}
	unit, _ := systemd.Find(e.ctx, dir, qm) // only for advice
	if err := qmdir.Delete(dir, qm); err != nil {
		return err
	}
	if unit != nil && unit.HasFlag("--create") {
		fmt.Fprintf(e.stderr, "warning: the next start of its systemd unit creates %s again; run %s\n", qm, unit.Command("sudo systemctl disable --now"))
	} else if unit != nil {
		fmt.Fprintf(e.stderr, "warning: %s still has a systemd unit; run %s\n", qm, unit.Command("sudo systemctl disable --now"))
	}
	if def, err := paths.Default(dir); err == nil && def == qm {
		if err := paths.SetDefault(dir, ""); err != nil {
			return err
		}
	}
	fmt.Fprintf(e.stdout, "queue manager %s deleted\n", qm)
	if notMember == nil {
		fmt.Fprintf(e.stdout, "group %s still lists it; if the group has other members, run qmgrd group evict %s\n", member.Group, qm)
	}
	return nil
}

func (e *env) exportCmd() *cobra.Command {
	var all, mqOnly, ccdt bool
	var file string
	c := &cobra.Command{Use: "export QM", Short: "print the object definitions as MQSC",
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := dataDir(c)
			if err != nil {
				return err
			}
			if ccdt {
				return e.exportCCDT(dir, args[0], file)
			}
			return e.export(dir, args[0], all, mqOnly, file)
		}}
	c.Flags().BoolVar(&all, "all", false, "include all attributes and the SYSTEM objects")
	c.Flags().BoolVar(&mqOnly, "mq-only", false, "omit commands that only qmgrd supports")
	c.Flags().BoolVar(&ccdt, "ccdt", false, "print the CLNTCONN channels as a JSON channel definition table instead")
	c.MarkFlagsMutuallyExclusive("ccdt", "all")
	c.MarkFlagsMutuallyExclusive("ccdt", "mq-only")
	c.Flags().StringVarP(&file, "output", "o", "", "write to `file`")
	return c
}

func (e *env) export(dir, qm string, all, mqOnly bool, file string) error {
	cl, err := connect(dir, qm)
	if err != nil {
		return err
	}
	script, err := cl.Export(e.ctx, export.Options{All: all, MQOnly: mqOnly})
	if err != nil {
		return err
	}
	defer script.Close()
	if file == "" {
		return e.printScript(script)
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

func (e *env) checkCmd() *cobra.Command {
	return &cobra.Command{Use: "check QM", Short: "verify the data files of a stopped queue manager",
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := dataDir(c)
			if err != nil {
				return err
			}
			if err := e.actAsOwner(dir, args[0]); err != nil {
				return err
			}
			problems, err := qmdir.Check(dir, args[0])
			if err != nil {
				return err
			}
			problems = append(problems, e.checkGroup(dir, args[0])...)
			for _, p := range problems {
				fmt.Fprintln(e.stdout, p)
			}
			if n := len(problems); n > 0 {
				return withCode(exitRefused, fmt.Errorf("%d errors in %s", n, args[0]))
			}
			warnings, err := qmdir.SelectorWarnings(dir, args[0])
			if err != nil {
				warnings = append(warnings, "the selectors of subscriptions were not checked: "+err.Error())
			}
			if qmdir.NeverJoined(dir, args[0]) {
				warnings = append(warnings, "this instance is empty, because it has not received the group's data yet")
			}
			for _, w := range warnings {
				fmt.Fprintln(e.stdout, "warning:", w)
			}
			fmt.Fprintf(e.stdout, "%s: clean\n", args[0])
			return nil
		}}
}

func (e *env) versionCmd() *cobra.Command {
	return &cobra.Command{Use: "version", Short: "print version, platform and Go version", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error { return e.version() }}
}

func (e *env) version() error {
	_, err := fmt.Fprintf(e.stdout, "Name:     qmgrd\nVersion:  %s\nLevel:    %s\nPlatform: %s/%s\nGo:       %s\n",
		daemon.Version, daemon.VRMF, runtime.GOOS, runtime.GOARCH, strings.TrimPrefix(runtime.Version(), "go"))
	return err
}
