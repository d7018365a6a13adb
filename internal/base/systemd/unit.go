// Package systemd finds and starts the unit of a queue manager, and formats its log for the journal.
package systemd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/base/paths"
)

const (
	// UnitVariable is set by the unit to its own name.
	UnitVariable = "QMGRD_UNIT"
	// RecordName is the file in a queue manager's directory that names the unit that last ran it.
	RecordName = "systemd-unit"

	stateDirectory = "/var/lib/qmgrd"
)

// Tests replace these.
var (
	configDirs = []string{"/etc/systemd/system", "/run/systemd/system"}
	bootedDir  = "/run/systemd/system"
)

var unitName = lazy.Regexp(`^[\w:.@\\][\w:.@\\-]{0,246}\.service$`)

// Unit is a service that runs a queue manager.
type Unit struct {
	Name       string
	Restarting bool     // it has failed, and systemd is about to start it again
	Args       []string // of ExecStart
}

// Record notes in a queue manager's directory that the named unit runs it.
func Record(dir, unit string) error {
	if recorded(dir) == unit {
		return nil
	}
	f, err := os.OpenFile(filepath.Join(dir, RecordName), os.O_WRONLY|os.O_CREATE|os.O_TRUNC|syscall.O_NOFOLLOW, 0o640)
	if err != nil {
		return err
	}
	_, err = f.WriteString(unit + "\n")
	return errors.Join(err, f.Close())
}

// recorded returns the unit that Record has noted, or "".
func recorded(dir string) string {
	f, err := os.OpenFile(filepath.Join(dir, RecordName), os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return ""
	}
	defer f.Close()
	text, _ := io.ReadAll(io.LimitReader(f, 512))
	if name := strings.TrimSpace(string(text)); unitName().MatchString(name) {
		return name
	}
	return ""
}

// InstanceName returns the instance of the packaged unit for a queue manager, escaped as by systemd-escape.
func InstanceName(qm string) string {
	name := strings.NewReplacer("/", "-", "%", `\x25`).Replace(qm)
	if rest, ok := strings.CutPrefix(name, "."); ok {
		name = `\x2e` + rest
	}
	return "qmgrd@" + name + ".service"
}

func enabled(unit string) bool {
	for _, dir := range configDirs {
		entries, _ := os.ReadDir(dir)
		for _, e := range entries {
			if _, err := os.Lstat(filepath.Join(dir, e.Name(), unit)); err == nil && e.IsDir() {
				return true
			}
		}
	}
	return false
}

// Find returns the unit that a queue manager belongs to, or nil. That is the unit that last ran it, or else its enabled instance of
// the packaged unit. Its ExecStart must run this queue manager in this data directory: the record may be in a copy of the directory,
// and its owner must not be able to choose what root starts.
func Find(ctx context.Context, dataDir, qm string) (*Unit, error) {
	var candidates []string
	if name := recorded(paths.Dir(dataDir, qm)); name != "" {
		candidates = append(candidates, name)
	}
	if name := InstanceName(qm); enabled(name) {
		candidates = append(candidates, name)
	}
	for _, name := range slices.Compact(candidates) {
		p, err := show(ctx, name, "LoadState,SubState,ExecStart,Environment")
		if err != nil {
			if _, notBooted := os.Stat(bootedDir); notBooted != nil {
				return nil, nil
			}
			return nil, fmt.Errorf("cannot tell whether %s runs queue manager %s: %w", name, qm, err)
		}
		_, command, _ := strings.Cut(p["ExecStart"], "argv[]=")
		command, _, _ = strings.Cut(command, " ; ")
		u := &Unit{Name: name, Restarting: strings.HasPrefix(p["SubState"], "auto-restart"), Args: strings.Fields(command)}
		if p["LoadState"] == "loaded" && u.runs(dataDir, qm, p["Environment"]) {
			return u, nil
		}
	}
	return nil, nil
}

func (u *Unit) runs(dataDir, qm, environment string) bool {
	if len(u.Args) == 0 || filepath.Base(u.Args[0]) != "qmgrd" || !slices.Contains(u.Args, "start") || !slices.Contains(u.Args, qm) {
		return false
	}
	_, words, found := strings.Cut(strings.Replace(strings.Join(u.Args, " "), " --data=", " --data ", 1), " --data ")
	if !found {
		if _, words, found = strings.Cut(strings.ReplaceAll(environment, `"`, ""), "QMGRD_DATA="); !found {
			words = stateDirectory
		}
	}
	// systemctl does not quote arguments, so the directory may be several words.
	for end := range len(words) + 1 {
		if (end == len(words) || words[end] == ' ') && sameFile(words[:end], dataDir) {
			return true
		}
	}
	return false
}

func sameFile(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}

// HasFlag reports whether ExecStart has a flag that takes no value.
func (u *Unit) HasFlag(flag string) bool { return slices.Contains(u.Args, flag) }

// Command returns a command for the unit, such as "systemctl start", as a user would type it.
func (u *Unit) Command(command string) string {
	name := strings.TrimSuffix(u.Name, ".service")
	if strings.Contains(name, `\`) {
		name = "'" + name + "'"
	}
	return command + " " + name
}

// Start starts the unit and waits until it is ready. It never asks for a password.
func (u *Unit) Start(ctx context.Context) error {
	_, err := systemctl(ctx, "--no-ask-password", "start", u.Name)
	if err == nil {
		return nil
	}
	p, _ := show(ctx, u.Name, "StatusText,StatusErrno")
	if p["StatusErrno"] == BusyErrno && !isDenied(err) {
		return ErrBusy
	}
	if cause, ok := strings.CutPrefix(p["StatusText"], FailedStatus); ok && !isDenied(err) {
		return fmt.Errorf("its unit did not start: %s; see %s", cause, u.Command("journalctl -u"))
	}
	return fmt.Errorf("it belongs to a systemd unit; run %s (%w)", u.Command("sudo systemctl start"), err)
}

// BusyErrno is EBUSY, which a unit reports as its ERRNO if another process has the queue manager.
const BusyErrno = "16"

// ErrBusy is the result of Start for that report.
var ErrBusy = errors.New("another process has the queue manager")

// FailedStatus begins the status text of a queue manager that ends with an error.
const FailedStatus = "Failed: "

// isDenied recognizes systemctl's exit code for insufficient privileges, and the message of versions that exit with 1 instead.
func isDenied(err error) bool {
	exit, ok := errors.AsType[*exec.ExitError](err)
	return ok && exit.ExitCode() == 4 || strings.Contains(err.Error(), "authentication required")
}

func show(ctx context.Context, unit, properties string) (map[string]string, error) {
	out, err := systemctl(ctx, "show", "--property="+properties, unit)
	values := map[string]string{}
	for line := range strings.Lines(out) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
		values[name] = value
	}
	return values, err
}

func systemctl(ctx context.Context, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "systemctl", args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if said, _, _ := strings.Cut(strings.TrimSpace(stderr.String()), "\n"); err != nil && said != "" {
		err = fmt.Errorf("%s: %w", strings.TrimSuffix(said, "."), err)
	}
	return string(out), err
}
