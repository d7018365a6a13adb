package daemon

import (
	"net"
	"os"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/paths/spare"
	"github.com/qmgrd/qmgrd/internal/server/web"
)

// openLocalSocket opens the socket on which every local user is held to the authority records. Administrators do not need it, so a
// failure does not end the start.
func (d *daemon) openLocalSocket() {
	name := paths.LocalSocket(d.opt.DataDir, d.opt.Name)
	l, err := spare.Listen(d.dir, name)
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
	if !d.opt.containerEnables("MQ_ENABLE_METRICS") {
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
