package qmdir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/rs/zerolog"
	"golang.org/x/sys/unix"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/paths/spare"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/nativeha"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/version"
)

// CreateOptions of Create.
type CreateOptions struct {
	DataDir, Name string
	Parent        string // crtmqm -md: the absolute directory in which to create the queue manager's own, if not DataDir
	DeadQ         string // -u
	DefXmitQ      string // -d
	Port          int    // -p: a listener that starts with the manager, 0 for none
	Descr         string // crtmqm -c
	MaxUMsgs      int    // crtmqm -x, 0 for the default
	MaxHandles    int    // crtmqm -h, 0 for the default
	SegmentSize   int64  // of the log until the first start, 0 for the default

	// FS holds the store. If it is nil, that is vfs.OS.
	FS vfs.FS

	// Instance names this instance of a replicated queue manager (crtmqm -lr).
	Instance string

	// Prepare, if set, adds files to the new directory before it gets its name.
	Prepare func(dir string) error

	TriggerInterval       *int     // crtmqm -t
	MQSCConfig, IniConfig string   // crtmqm -ic and -ii
	Variables             []string // crtmqm -iv, as NAME=value
}

// PortListener is the listener that -p makes, as crtmqm names it.
const PortListener = "SYSTEM.LISTENER.TCP.1"

// Create makes a manager: in a folder of another name first, which becomes the manager's when all is there, so that a
// creation that fails or is cut short leaves no manager behind. It returns how many objects were made.
func Create(ctx context.Context, o CreateOptions) (objects int, err error) {
	if err := paths.ValidName(o.Name); err != nil {
		return 0, fmt.Errorf("%w: %v", ErrBadName, err)
	}
	if err := o.check(); err != nil {
		return 0, err
	}
	o.FS = cmp.Or(o.FS, vfs.OS())
	if err := usable(o.DataDir); err != nil {
		return 0, err
	}
	if err := requireUnused(o.DataDir, o.Name); err != nil {
		return 0, err
	}
	sweep(o.DataDir)
	defer func() {
		if err == nil {
			AddLogDirectory(o.DataDir, o.Name)
		}
	}()
	if o.Parent == "" || sameFile(o.Parent, o.DataDir) {
		return createIn(ctx, o.DataDir, o)
	}
	if err := checkParent(o.Parent); err != nil {
		return 0, fmt.Errorf("-md %s: %w", o.Parent, err)
	}
	target := paths.Dir(o.Parent, o.Name)
	if exists(target) {
		return 0, adopt(o.DataDir, o.Name, target)
	}
	if err := requireWritable(o.Parent); err != nil {
		return 0, err
	}
	objects, err = createIn(ctx, o.Parent, o)
	if err != nil {
		return 0, err
	}
	return objects, link(o.DataDir, o.Name, target)
}

// createIn creates the queue manager's directory in parent.
func createIn(ctx context.Context, parent string, o CreateOptions) (objects int, err error) {
	tmp, err := os.MkdirTemp(parent, createPrefix)
	if err != nil {
		return 0, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.RemoveAll(tmp))
		}
	}()
	if o.Prepare != nil {
		if err = o.Prepare(tmp); err != nil {
			return 0, err
		}
	}
	if objects, err = fill(ctx, tmp, o); err != nil {
		return 0, err
	}
	if err = o.addIBMFiles(tmp); err != nil {
		return 0, err
	}
	spare.Fill(tmp)
	if o.Instance != "" {
		if err = nativeha.MarkNew(tmp); err != nil {
			return 0, err
		}
	}
	if err = o.FS.SyncDir(tmp); err != nil {
		return 0, err
	}
	if err = os.Rename(tmp, paths.Dir(parent, o.Name)); err != nil {
		if errors.Is(err, syscall.ENOTEMPTY) || errors.Is(err, syscall.EEXIST) {
			err = fmt.Errorf("%w: %s in %s", ErrExists, o.Name, parent)
		}
		return 0, err
	}
	return objects, o.FS.SyncDir(parent)
}

// addIBMFiles adds what -md and IBM's layout need. Other queue managers get no ssl directory, because existing scripts create it.
func (o CreateOptions) addIBMFiles(dir string) error {
	var errs []error
	if o.Parent != "" {
		errs = append(errs, markOwnDir(dir, o.Name))
	}
	if o.Parent != "" || paths.InMQMLayout(o.DataDir) {
		errs = append(errs, os.Mkdir(filepath.Join(dir, "ssl"), 0o750))
	}
	if paths.InMQMLayout(o.DataDir) {
		errs = append(errs, showToMQMGroup(dir))
	}
	return errors.Join(errs...)
}

// usable makes the data directory, or says that it is the trouble and how to choose another.
func usable(dir string) error {
	err := os.MkdirAll(dir, dataDirMode)
	if err == nil {
		err = unix.Access(dir, unix.W_OK|unix.X_OK)
	}
	if err == nil {
		return nil
	}
	return fmt.Errorf("the data directory %s cannot be written: %w (%s); choose another with --data or QMGRD_DATA", dir, err, ownership(dir))
}

// ownership names the user of this process and, if dir exists, its owner and mode.
func ownership(dir string) string {
	name, _ := Account()
	text := fmt.Sprintf("running as user %s, uid %d", name, os.Getuid())
	var st unix.Stat_t
	if unix.Stat(dir, &st) == nil {
		text += fmt.Sprintf("; its owner is uid %d, its mode %04o", st.Uid, st.Mode&0o7777)
	}
	return text
}

// check looks at the options before anything is made.
func (o *CreateOptions) check() error {
	if o.Port < 0 || o.Port > 65535 {
		return fmt.Errorf("%w: -p %d is not a port, use 1 to 65535", ErrBadOption, o.Port)
	}
	if err := nativeha.ValidName(o.Instance); err != nil && o.Instance != "" {
		return fmt.Errorf("%w: %w", ErrBadOption, err)
	}
	for flag, name := range map[string]string{"-u": o.DeadQ, "-d": o.DefXmitQ} {
		if name == "" {
			continue
		}
		if err := paths.ValidName(name); err != nil { // queues have the same rules
			return fmt.Errorf("%w: %s %s: a queue name can have up to 48 of the characters A-Z a-z 0-9 . _ / %%", ErrBadOption, flag, name)
		}
	}
	return nil
}

// fill makes what is in a new manager's folder.
func fill(ctx context.Context, dir string, o CreateOptions) (int, error) {
	if err := os.Mkdir(filepath.Join(dir, ErrorsDir), 0o750); err != nil {
		return 0, err
	}
	if err := o.writeIni(dir); err != nil {
		return 0, err
	}
	if err := WriteState(dir, State{Status: lifecycle.StatusEndedNow, PID: 0}.OfThisRelease()); err != nil {
		return 0, err
	}
	var logErr error // it fails the creation, as for any other file of the new directory
	openLog := func(o qmgr.Options) *changelog.Log {
		return changelog.New(filepath.Join(dir, ErrorsDir), changelog.FileSize, o.Clock.Now, func(err error) { logErr = err })
	}
	n, err := withStore(dir, func(o qmgr.Options) (int, error) {
		log := openLog(o)
		log.Created()
		if err := errors.Join(logErr, log.Close(), qmgr.Create(o)); err != nil {
			return 0, err
		}
		return countObjects(o.Store)
	}, o)
	if err != nil || !o.hasCommands() {
		return n, err
	}
	// A store hands its messages to the manager before it takes work, so the flags need an opening of their own.
	extra, err := withStore(dir, func(qo qmgr.Options) (int, error) {
		qo.Changes = openLog(qo)
		defer qo.Changes.Close()
		qm, err := qmgr.Open(qo)
		if err != nil {
			return 0, err
		}
		by := changelog.Actor{User: qo.User, Origin: "qmgrd create", PID: os.Getpid()}
		made, err := initialCommands(changelog.WithActor(ctx, by), qm, o)
		stopErr := qm.Stop(ctx, store.Immediate)
		return made, errors.Join(err, stopErr, logErr)
	}, o)
	return n + extra, err
}

// writeIni writes and syncs the first qm.ini.
func (o CreateOptions) writeIni(dir string) error {
	var auto []string
	for _, key := range [][2]string{{"MQSCConfig", o.MQSCConfig}, {"IniConfig", o.IniConfig}} {
		if key[1] == "" {
			continue
		}
		path, err := filepath.Abs(key[1])
		if err == nil {
			_, err = os.Stat(path)
		}
		if err != nil {
			return fmt.Errorf("%w: %w", ErrBadOption, err)
		}
		auto = append(auto, key[0]+"="+path)
	}
	for _, setting := range slices.Concat(auto, o.Variables) {
		if strings.Index(setting, "=") < 1 || strings.ContainsAny(setting, "\r\n") || config.Comment.MatchString(setting) {
			return fmt.Errorf("%w: %q cannot be written to qm.ini as NAME=value", ErrBadOption, setting)
		}
	}
	f, err := os.OpenFile(filepath.Join(dir, config.FileName), os.O_CREATE|os.O_WRONLY, 0o640)
	if err != nil {
		return err
	}
	text := fmt.Sprintf(config.Initial, o.Name) + iniStanza("AutoConfig", auto) + iniStanza("Variables", o.Variables)
	if paths.InMQMLayout(o.DataDir) {
		text += iniStanza("AdminSocket", []string{"Group=" + paths.MQMUser})
	}
	if o.Instance != "" {
		text += iniStanza(nativeha.LocalStanza, []string{"Name=" + o.Instance})
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Sync(), f.Close())
}

func iniStanza(name string, settings []string) string {
	if len(settings) == 0 {
		return ""
	}
	return "\n" + name + ":\n   " + strings.Join(settings, "\n   ") + "\n"
}

// withStore starts a new manager's store for fn and closes it.
func withStore(dir string, fn func(qmgr.Options) (int, error), o CreateOptions) (int, error) {
	options := StoreOptions(dir, config.Config{SegmentSize: o.SegmentSize})
	options.FS = cmp.Or(o.FS, options.FS)
	st, err := store.Start(options)
	if err != nil {
		return 0, err
	}
	log := zerolog.Nop()
	who, group := Account()
	n, err := fn(qmgr.Options{Name: o.Name, Components: executor.With(admin.Commands()), Dir: dir, Store: st, Clock: clock.Real(), Log: &log, User: who, Group: group,
		Version: version.Version})
	if cerr := st.Close(store.Immediate, func(store.QID) bool { return false }); !errors.Is(cerr, store.ErrClosed) {
		err = errors.Join(err, cerr)
	}
	return n, err
}

func countObjects(st store.Store) (int, error) {
	n := 0
	err := st.Range(store.TableObjects, nil, nil, func(_, _ []byte) error { n++; return nil })
	return n, err
}

func (o CreateOptions) hasCommands() bool {
	return o.DeadQ != "" || o.DefXmitQ != "" || o.Port != 0 || o.Descr != "" || o.MaxUMsgs != 0 || o.MaxHandles != 0 ||
		o.TriggerInterval != nil
}

// initialCommands applies the flags of create. It returns how many objects that made.
func initialCommands(ctx context.Context, qm *qmgr.Manager, o CreateOptions) (int, error) {
	var alter []string
	text := func(key, v string) {
		if v != "" {
			alter = append(alter, key+"("+mqsc.QuoteString(v)+")")
		}
	}
	number := func(key string, v int) {
		if v != 0 {
			alter = append(alter, fmt.Sprintf("%s(%d)", key, v))
		}
	}
	text("DEADQ", o.DeadQ)
	text("DEFXMITQ", o.DefXmitQ)
	text("DESCR", o.Descr)
	number("MAXUMSGS", o.MaxUMsgs)
	number("MAXHANDS", o.MaxHandles)
	if o.TriggerInterval != nil {
		alter = append(alter, fmt.Sprintf("TRIGINT(%d)", *o.TriggerInterval))
	}
	var cmds []string
	if len(alter) > 0 {
		cmds = append(cmds, "ALTER QMGR "+strings.Join(alter, " "))
	}
	made := 0
	if o.Port != 0 {
		cmds = append(cmds, fmt.Sprintf("DEFINE LISTENER(%s) TRPTYPE(TCP) PORT(%d) CONTROL(QMGR)", PortListener, o.Port))
		made = 1
	}
	for _, text := range cmds {
		cmd, serr := mqsc.ParseCommand(text)
		if serr != nil {
			return 0, fmt.Errorf("%w: %v", ErrBadOption, serr)
		}
		if r := executor.For(qm).Execute(ctx, cmd, auth.System(o.Name)); r.Failed() {
			return 0, fmt.Errorf("%w: %s: %s", ErrBadOption, text, MessagesOf(r))
		}
	}
	return made, nil
}

// ErrBadOption: a flag of create has a value that the queue manager refuses.
var ErrBadOption = errors.New("an option cannot be applied")

// dataDirMode lets every user reach the local sockets. The queue managers' own directories are private.
const dataDirMode = 0o755

func MessagesOf(r *attr.Reply) string {
	var b strings.Builder
	if err := mqsc.WriteReply(&b, &attr.Command{}, &attr.Reply{CC: r.CC, RC: r.RC, Msgs: r.Msgs}); err != nil {
		return err.Error()
	}
	return strings.Join(strings.Fields(b.String()), " ")
}
