package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"syscall"

	"github.com/qmgrd/qmgrd/cmd/internal/interrupt"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// Connect finds a manager and makes a client of its socket; the first request tells whether somebody is there.
func Connect(data, qm string) (*api.Client, error) {
	if err := paths.ValidName(qm); err != nil {
		return nil, fmt.Errorf("%w: %v", qmdir.ErrBadName, err)
	}
	data = paths.Locate(data, qm)
	if err := paths.CheckLink(data, qm); err != nil {
		return nil, err
	}
	if _, err := os.Stat(filepath.Join(paths.Dir(data, qm), "qm.ini")); errors.Is(err, fs.ErrNotExist) {
		return nil, &qmdir.NoSuchError{Name: qm, Dir: data}
	} else if err != nil && !errors.Is(err, fs.ErrPermission) {
		return nil, err
	}
	socket := adminsock.NewForAnyUser(paths.Socket(data, qm))
	return api.NewClient(qm, socket, func(err error) error { return Unreachable(qm, err) }), nil
}

func notAllowed(qm string) error {
	return fmt.Errorf("%w: this user cannot open the socket of %s: run the command as root, as the queue manager's user or as a "+
		"member of its administrators' group (qm.ini), or let other users read the data directory", fs.ErrPermission, qm)
}

// Unreachable says why nobody answered.
func Unreachable(qm string, err error) error {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ECONNREFUSED) {
		return &qmdir.AdvisedError{Err: fmt.Errorf("%w: %s", qmdir.ErrNotRunning, qm), Advice: "start it with qmgrd start " + qm}
	}
	if errors.Is(err, fs.ErrPermission) {
		return notAllowed(qm)
	}
	var u *url.Error
	if errors.As(err, &u) {
		err = u.Err
	}
	return fmt.Errorf("queue manager %s: %w", qm, err)
}

// mqmNames resolves the data directory and the one queue manager a program is for.
func ManagerOfArgs(p *Parsed) (dir, qm string, err error) {
	if dir, err = paths.DataDir(""); err != nil {
		return "", "", err
	}
	switch len(p.Args) {
	case 1:
		return dir, p.Args[0], nil
	case 0:
		qm, err = DefaultQM(dir)
		return dir, qm, err
	}
	return "", "", fmt.Errorf("specify one queue manager, not %d", len(p.Args))
}

// ManagerOfFlag is the queue manager of -m, or the default one.
func ManagerOfFlag(p *Parsed) (dir, qm string, err error) {
	if v, ok := p.Flags["-m"]; ok {
		p.Args = append(p.Args, v)
	}
	return ManagerOfArgs(p)
}

// DefaultQM is the manager a command means that names none.
func DefaultQM(dir string) (string, error) {
	for _, v := range []string{"QMGRD_QM", "MQ_QMGR_NAME"} {
		if qm := os.Getenv(v); qm != "" {
			return qm, nil
		}
	}
	if qm, err := paths.Default(dir); qm != "" || err != nil {
		return qm, err
	}
	names, err := paths.List(dir)
	if err != nil {
		return "", err
	}
	if len(names) != 1 {
		return "", fmt.Errorf("%w: specify one, or set QMGRD_QM (%d queue managers in %s)", qmdir.ErrNoSuch, len(names), dir)
	}
	return names[0], nil
}

// WithManager calls run with the queue manager of -m. SIGINT and SIGTERM end the context.
func (e *Env) WithManager(p *Parsed, run func(context.Context, *api.Client) error) error {
	if len(p.Args) > 0 {
		return UsageError(fmt.Errorf("unexpected argument %q; name the queue manager with -m", p.Args[0]))
	}
	ctx, stop := interrupt.NotifyContext(e.Ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	var cl *api.Client
	dir, qm, err := ManagerOfArgs(&Parsed{Args: p.All["-m"]})
	if err == nil {
		cl, err = Connect(dir, qm)
	}
	if err == nil {
		err = run(ctx, cl)
	}
	if errors.As(err, new(*ExitError)) || errors.As(err, new(*api.Failure)) {
		return err
	}
	return Coded(err, UnreachableCodes)
}
