package restore

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/internal/stranded"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/ha/recovery/history"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/store/backup"
)

// exitUnchanged is the exit code of a recovery command that was refused.
const exitUnchanged = 77

// site is the local group of a queue manager with a copy in another region.
type site struct {
	*cli.Env
	dir, qm string
	limit   time.Duration
	advice  string // what to do if the command does not complete

	adviceIfEnded string // replaces advice while the local instance is not running
}

// RecoveryCommand returns qmgrd recovery.
func RecoveryCommand(e *cli.Env) *cobra.Command {
	c := &cobra.Command{Use: "recovery", Short: "switch to, rejoin or rehearse a copy in another region",
		Long: "recovery acts on the leader of a live group or a recovery group, and waits for the result.\n" +
			"A command that is refused changes nothing, and exits with 77."}
	s := &site{Env: e}
	add := func(name, short, example string, run func() error) *cobra.Command {
		sub := &cobra.Command{Use: name + " QM", Short: short, Example: cli.Examples(example), Args: cli.ArgsOf(name + " QM")}
		sub.RunE = func(c *cobra.Command, args []string) (err error) {
			s.qm = args[0]
			if s.dir, err = cli.DataDir(c); err != nil {
				return err
			}
			return run()
		}
		if name != "rehearse" {
			sub.Flags().DurationVar(&s.limit, "timeout", 10*time.Minute, "stop waiting for the result after this `time`; the change goes on")
		}
		c.AddCommand(sub)
		return sub
	}
	var acceptLoss bool
	var target string
	add("switch", "swap the roles of the groups without loss", "qmgrd recovery switch QM1", s.switchRoles)
	add("failover", "force this group live", "qmgrd recovery failover QM1 --accept-loss",
		func() error { return s.failover(acceptLoss) }).
		Flags().BoolVar(&acceptLoss, "accept-loss", false, "confirm that the newest commits may be lost")
	add("rejoin", "export this partitioned group's data, then make it the recovery group", "qmgrd recovery rejoin QM1 -o stranded",
		func() error { return s.rejoin(target) }).
		Flags().StringVarP(&target, "output", "o", "", "export to this new or empty `directory`")
	add("rehearse", "restore the copy as a queue manager that reaches no partner", "qmgrd recovery rehearse QM1 --to drill",
		func() error { return s.rehearse(target) }).
		Flags().StringVar(&target, "to", "", "the data `directory` of the rehearsal")
	return c
}

// unchangedIfRefused gives a request that was refused before it changed anything its own exit code.
func unchangedIfRefused(err error) error {
	if failure, ok := errors.AsType[*api.Failure](err); ok && failure.Status < http.StatusInternalServerError {
		return cli.WithCode(exitUnchanged, err)
	}
	return err
}

// await polls the status, because the instance may restart meanwhile.
func (s *site) await(done func(*recovery.Status) bool) error {
	const noticeEvery = 10 * time.Second
	noticed := time.Now()
	for began := noticed; ; time.Sleep(50 * time.Millisecond) {
		st, err := qmdir.StatusOf(s.Ctx, s.dir, s.qm)
		if err == nil && st.NativeHA != nil && st.NativeHA.Groups != nil && done(st.NativeHA.Groups) {
			return nil
		}
		state := strings.Join(append([]string{st.Status}, st.Warnings...), "; ")
		advice := s.advice
		if st.PID == 0 {
			advice = cmp.Or(s.adviceIfEnded, advice)
		}
		if advice != "" {
			state += ". " + advice
		}
		if time.Since(noticed) > noticeEvery {
			noticed = time.Now()
			fmt.Fprintln(s.Stderr, "still waiting:", textfile.Escape(state))
		}
		if time.Since(began) > s.limit || s.Ctx.Err() != nil {
			return fmt.Errorf("the command was accepted, but has not completed; check dspmq -g at both sites. %s", state)
		}
	}
}

func (s *site) switchRoles() error {
	cl, err := cli.Connect(s.dir, s.qm)
	if err != nil {
		return err
	}
	before, err := cl.Switch(s.Ctx)
	if err != nil {
		return unchangedIfRefused(err)
	}
	// roles returns the group that is to be live, and then the one that was.
	roles := func(now *recovery.Status) (live, other recovery.Group) {
		if before.Local.Role == history.Live {
			return now.Remote, now.Local
		}
		return now.Local, now.Remote
	}
	live, other := roles(&before)
	s.advice = fmt.Sprintf("If group %s has ended, its error log says why: correct that and start it, or leave it stopped and run "+
		"qmgrd recovery failover on group %s", live.Name, other.Name)
	if before.Local.Role == history.Live {
		s.adviceIfEnded = fmt.Sprintf("This instance of group %s has ended, and its error log says why. Group %s may be live, "+
			"so check dspmq -g there before you force a switch", other.Name, live.Name)
	}
	var cancelled, gaveBack bool
	err = s.await(func(now *recovery.Status) bool {
		cancelled = max(now.Local.Forced, now.Remote.Forced) > before.Local.Forced
		live, other = roles(now)
		gaveBack = live.GaveBack != "" && live.Takeovers > max(before.Local.Takeovers, before.Remote.Takeovers)
		if gaveBack {
			s.advice = fmt.Sprintf("If group %s does not take the role back, start it, or leave it stopped, correct the error and run "+
				"qmgrd recovery failover on group %s", other.Name, live.Name)
			return cancelled || other.Serving
		}
		return cancelled || live.Serving && other.Role == history.Recovery && now.InSync()
	})
	if err == nil && gaveBack && !cancelled {
		return fmt.Errorf("%s. Group %s is live again; correct the error, and repeat the switch", strings.TrimSuffix(live.FailedSwitch(), "."), other.Name)
	}
	if cancelled {
		return errors.New("a forced switch has cancelled the planned one; dspmq -g shows which group is live")
	}
	if err == nil {
		fmt.Fprintf(s.Stdout, "group %s is live, and group %s is the recovery group\n", live.Name, other.Name)
	}
	if err == nil && other.Unsaved {
		return fmt.Errorf("group %s could not save all NPMCLASS(HIGH) messages; its error log names the queues", other.Name)
	}
	return err
}

func (s *site) failover(acceptLoss bool) error {
	cl, err := cli.Connect(s.dir, s.qm)
	if err != nil {
		return err
	}
	before, err := cl.Failover(s.Ctx, acceptLoss)
	if err != nil {
		return unchangedIfRefused(err)
	}
	age := "the age of its data is unknown"
	if at := before.Local.Time; !at.IsZero() {
		age = fmt.Sprintf("its data is from %s, %.0f seconds ago", at.Format(time.RFC3339), time.Since(at).Seconds())
	}
	fmt.Fprintf(s.Stdout, "group %s is live; %s\n", before.Local.Name, age)
	if before.Local.NotReady != "" {
		fmt.Fprintf(s.Stderr, "warning: the queue manager may not start or may lack messages: %s\n", textfile.Escape(before.Local.NotReady))
	}
	fmt.Fprintf(s.Stdout, "Group %s may serve too until it reconnects. Then run there: qmgrd recovery rejoin %s -o DIR\n", before.Remote.Name, s.qm)
	if before.Disabled {
		fmt.Fprintf(s.Stdout, "Remove Enabled=No and restart this group before group %s starts, or both will serve.\n", before.Remote.Name)
	}
	s.advice = "If the queue manager has ended, its error log says why: correct that and start it"
	if err := s.await(func(now *recovery.Status) bool { return now.Local.Serving }); err != nil {
		return err
	}
	if err := s.printFollowUp(cl); err != nil {
		fmt.Fprintf(s.Stderr, "warning: check the channels, %s and dspmqtrn yourself: %v\n", daemon.HeldPublications, err)
	}
	return nil
}

// printFollowUp prints what a forced switch leaves to the operator.
func (s *site) printFollowUp(cl *api.Client) error {
	fmt.Fprint(s.Stdout, "If a channel reports AMQ9507E or AMQ9526E, its error says how many messages were lost or will be repeated.\n"+
		"First record the partner's DISPLAY CHSTATUS(name) SAVED ALL for the rejoin. Then run at the channel's sending end:\n"+
		"  STOP CHANNEL(name)\n  RESOLVE CHANNEL(name) with the ACTION that AMQ9507E names, if it is in doubt\n  RESET CHANNEL(name)\n  START CHANNEL(name)\n"+
		"Never resolve or reset a channel at the old site, whatever it reports.\n"+
		"A partner can also send its last batch again without an error. The report of rejoin names that batch.\n")
	held, err := api.Display[struct{ Get string }](s.Ctx, cl,
		mqsc.JSONCommand{Qualifier: "qlocal", Name: daemon.HeldPublications, ResponseParameters: []string{"get"}})
	if err != nil {
		return err
	}
	if len(held) > 0 && held[0].Get == "DISABLED" {
		fmt.Fprintf(s.Stdout, "Publications from other queue managers are held. Define any missing subscriptions again. When\n"+
			"DISPLAY SUB(*) SUBTYPE(ALL) shows them and the proxy subscriptions, run:\n  ALTER QLOCAL(%s) GET(ENABLED)\n", daemon.HeldPublications)
	}
	prepared, err := cl.Transactions(s.Ctx, false)
	if err != nil || len(prepared) == 0 {
		return err
	}
	fmt.Fprintln(s.Stdout, "The other group may have resolved these branches. Ask their transaction manager before you use rsvmqtrn:")
	return printTransactions(s.Env, prepared, false)
}

func (s *site) rejoin(to string) error {
	if present, _ := os.ReadDir(to); to == "" || len(present) > 0 {
		return cli.WithCode(exitUnchanged, errors.New("name a new or empty directory for the export with -o DIR"))
	}
	cl, err := cli.Connect(s.dir, s.qm)
	if err != nil {
		return err
	}
	diverged, err := cl.Divergence(s.Ctx)
	if err != nil {
		return unchangedIfRefused(err)
	}
	counts, damage, err := s.exportStranded(filepath.Clean(to), diverged)
	if err != nil {
		return fmt.Errorf("the export has failed, so the group keeps its data: %w", err)
	}
	fmt.Fprintf(s.Stdout, "exported: %d; possibly delivered twice: %d; prepared branches: %d; see %s\n",
		counts.Exported, counts.Consumed, counts.Prepared, filepath.Join(to, stranded.ReportName))
	if len(damage.Notices) > 0 {
		fmt.Fprintln(s.Stderr, "warning: some data is damaged, and was not exported; the report names it")
	}
	if diverged.Uncompared() && counts.Exported > 0 {
		fmt.Fprintln(s.Stderr, "warning: the other group has no list of its messages, so it may have had the exported ones too; the report names them")
	}
	if counts.Apart > 0 {
		fmt.Fprintf(s.Stdout, "set apart in %s, to be loaded only as the report says: %d\n", filepath.Join(to, stranded.ApartDir), counts.Apart)
	}
	if counts.Changed > 0 {
		fmt.Fprintf(s.Stdout, "new or changed definitions and retained publications, which are only in the backup: %d\n", counts.Changed)
	}
	if counts.InDoubt > 0 {
		fmt.Fprintf(s.Stdout, "puts in doubt at the forced switch: %d; check their outcome in the live group before you load them\n", counts.InDoubt)
	}
	if err := cl.Rejoin(s.Ctx, diverged.Token); err != nil {
		return unchangedIfRefused(err)
	}
	var last recovery.Status
	err = s.await(func(now *recovery.Status) bool {
		last = *now
		return now.InSync() || now.CopyTooLarge
	})
	if err == nil && !last.InSync() {
		return fmt.Errorf("the export is complete; keep %s outside the queue manager's directory. The group has not rejoined, because %s",
			to, textfile.Escape(last.Problem))
	}
	if err == nil {
		fmt.Fprintf(s.Stdout, "group %s has rejoined with the role %s\n", last.Local.Name, last.Local.Role)
	}
	return err
}

// exportStranded takes the messages from the backup that it has written, which proves that the backup can be restored.
func (s *site) exportStranded(to string, diverged recovery.Divergence) (counts stranded.Counts, damage stranded.Damage, err error) {
	if err := os.Mkdir(to, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return counts, damage, err
	}
	scratch := filepath.Join(to, "scratch")
	defer os.RemoveAll(scratch)
	if s.backUpAndRead(to, false, func(r *backup.Reader) error { return qmdir.RestoreRehearsal(scratch, r) }) != nil {
		// Any cause other than damage makes this attempt fail too.
		if damage, err = s.salvage(to, paths.Dir(scratch, s.qm)); err != nil {
			return counts, damage, err
		}
	}
	restored, err := store.Open(store.Options{Dir: paths.Dir(scratch, s.qm), ReadOnly: true})
	if err != nil {
		return counts, damage, err
	}
	defer restored.Close(store.Preempt, nil)
	counts, err = stranded.Export(restored, s.qm, diverged, damage, to)
	return counts, damage, err
}

// salvage backs up a damaged store, and unpacks what is intact. It refuses to give up data that another instance can repair.
func (s *site) salvage(to, dir string) (damage stranded.Damage, err error) {
	err = s.backUpAndRead(to, true, func(r *backup.Reader) (err error) {
		damage, err = stranded.Salvage(r, dir)
		return err
	})
	wide := errors.Is(err, stranded.ErrWideDamage)
	if !wide && (err != nil || len(damage.Notices) == 0) {
		return damage, err
	}
	cause := fmt.Sprint(err)
	if !wide {
		cause = damage.Notices[0]
	}
	st, err := qmdir.StatusOf(s.Ctx, s.dir, s.qm)
	switch {
	case err == nil && st.NativeHA != nil && len(st.NativeHA.Instances) > 1:
		err = fmt.Errorf("this instance has damaged data, which the other instances repair; when all three are in sync, run rejoin again: %s",
			textfile.Escape(cause))
	case wide:
		err = fmt.Errorf("%s. Restore the backup in %s with qmgrd restore --accept-loss on a host that reaches no partner. That copy may "+
			"lack messages, and have consumed ones again. Unload what you need with dmpmqmsg, and then re-create this group",
			textfile.Escape(cause), to)
	}
	return damage, err
}

// backUpAndRead writes the backup of an export, and passes it to use.
func (s *site) backUpAndRead(to string, acceptDamage bool, use func(*backup.Reader) error) error {
	name := filepath.Join(to, url.PathEscape(s.qm)+".bak")
	err := replaceFile(name, func(w io.Writer) error {
		_, err := writeBackup(s.Env, s.Ctx, w, s.dir, s.qm, acceptDamage)
		return err
	})
	if err := errors.Join(err, vfs.OS().SyncDir(filepath.Dir(to))); err != nil {
		return err
	}
	archive, err := os.Open(name)
	if err != nil {
		return err
	}
	defer archive.Close()
	_, err = readArchive(s.Env, archive, use)
	return err
}

func (s *site) rehearse(to string) error {
	if _, err := os.Lstat(paths.Dir(to, s.qm)); to == "" || err == nil {
		return cli.WithCode(exitUnchanged, fmt.Errorf("name a data directory that has no %s with --to DIR", s.qm))
	}
	cl, err := cli.Connect(s.dir, s.qm)
	if err != nil {
		return err
	}
	archive, err := cl.Backup(s.Ctx, false)
	if err != nil {
		return unchangedIfRefused(err)
	}
	defer archive.Close()
	if err := s.ActAsOwner(to, ""); err != nil {
		return err
	}
	if _, err := readArchive(s.Env, archive, func(r *backup.Reader) error { return qmdir.RestoreRehearsal(to, r) }); err != nil {
		return err
	}
	fmt.Fprintf(s.Stdout, "the rehearsal is ready; start it with: qmgrd start %s --data %s --listen HOST:PORT\n", s.qm, to)
	return nil
}
