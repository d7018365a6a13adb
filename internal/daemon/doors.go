package daemon

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/paths"
	"github.com/qmgrd/qmgrd/internal/web"
)

// openSocket opens admin.sock, for its owner alone or for the administrators' group too.
func (d *daemon) openSocket() error {
	dirMode, sockMode, gid := os.FileMode(0o700), os.FileMode(0o600), -1
	if g := d.cfg.AdminGroup; g != "" {
		grp, err := user.LookupGroup(g)
		if err != nil {
			return fmt.Errorf("qm.ini: AdminSocket: Group=%s: %w", g, err)
		}
		if gid, err = strconv.Atoi(grp.Gid); err != nil {
			return fmt.Errorf("qm.ini: AdminSocket: Group=%s: %w", g, err)
		}
		dirMode, sockMode = 0o750, 0o660
	}
	var err error
	if d.sock, err = paths.ListenUnix(paths.Socket(d.opt.DataDir, d.opt.Name)); err != nil {
		return err
	}
	name := paths.Socket(d.opt.DataDir, d.opt.Name)
	errs := []error{os.Chmod(name, sockMode)}
	if gid >= 0 {
		errs = append(errs, os.Chown(name, -1, gid), os.Chown(d.dir, -1, gid))
		for _, name := range []string{qmdir.LockName, qmdir.StateName} { // administrators read them to see that the queue manager has ended
			name = filepath.Join(d.dir, name)
			errs = append(errs, os.Chown(name, -1, gid), os.Chmod(name, 0o640))
		}
	}
	errs = append(errs, qmdir.SetMode(d.dir, dirMode, d.opt.Container))
	return errors.Join(errs...)
}

// openLocalSocket opens the socket on which every local user is held to the authority records. Administrators do not need it, so a
// failure does not end the start.
func (d *daemon) openLocalSocket() {
	name := paths.LocalSocket(d.opt.DataDir, d.opt.Name)
	l, err := paths.ListenUnix(name)
	if err == nil {
		if err = os.Chmod(name, 0o666); err != nil {
			l.Close()
		}
	}
	if err != nil {
		d.log.Warn().Err(err).Msg("only administrators can use local commands, because the socket for other users cannot be opened")
		return
	}
	options := d.webOptions(false)
	options.LocalUsers = true
	d.serveHTTP("local users", web.New(options), d.early.Limit("local", l, d.clk, d.log))
}

// metricsAddr is where containers of the vendor's have their metrics.
const metricsAddr = ":9157"

// openMetrics opens the metrics alone where a container's environment asks for them. A port that is taken ends no start: the queue
// manager is worth more than its figures.
func (d *daemon) openMetrics(addr string) {
	if !d.containerEnables("MQ_ENABLE_METRICS") {
		return
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		d.log.Error().Err(err).Msgf("MQ_ENABLE_METRICS: cannot serve metrics on %s; free the port, or scrape /metrics on --http or admin.sock", addr)
		return
	}
	d.metricsAt = l.Addr().String()
	d.log.Info().Str("address", d.metricsAt).Msg("serving Prometheus metrics at /metrics without authentication (MQ_ENABLE_METRICS)")
	d.serveHTTP("metrics", web.NewMetrics(d.webOptions(false)), d.early.Limit("metrics", l, d.clk, d.log))
}

// isLoopback takes literal addresses and localhost only: another name may resolve to anything tomorrow.
func isLoopback(host string) bool {
	if host == "localhost" {
		return true
	}
	ip := net.ParseIP(host)
	return ip != nil && ip.IsLoopback()
}
