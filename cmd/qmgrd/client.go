package main

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"syscall"

	"github.com/qmgrd/qmgrd/internal/adminsock"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/paths"
	"github.com/qmgrd/qmgrd/internal/web/api"
)

// connect finds a manager and makes a client of its socket; the first request tells whether somebody is there.
func connect(data, qm string) (*api.Client, error) {
	if err := paths.ValidName(qm); err != nil {
		return nil, fmt.Errorf("%w: %v", qmdir.ErrBadName, err)
	}
	data = paths.Locate(data, qm)
	if _, err := os.Stat(filepath.Join(paths.Dir(data, qm), "qm.ini")); errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: %s in %s", qmdir.ErrNoSuch, qm, data)
	} else if err != nil && !errors.Is(err, fs.ErrPermission) {
		return nil, err
	}
	socket := adminsock.NewForAnyUser(paths.Socket(data, qm))
	return api.NewClient(qm, socket, func(err error) error { return unreachable(qm, err) }), nil
}

func notAllowed(qm string) error {
	return fmt.Errorf("%w: this user cannot open the socket of %s: run the command as root, as the queue manager's user or as a "+
		"member of its administrators' group (qm.ini), or let other users read the data directory", fs.ErrPermission, qm)
}

// unreachable says why nobody answered.
func unreachable(qm string, err error) error {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ECONNREFUSED) {
		return fmt.Errorf("%w: %s; start it with qmgrd start %s", qmdir.ErrNotRunning, qm, qm)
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
