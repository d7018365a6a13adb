package services

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/paths/spare"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/ha/standby"
)

// The programs of SERVTYPE(SERVER) services outlive a queue manager that was killed. What runs is written down with its
// start time, so that a process number that was given to somebody else since is not taken for it, and the next start ends
// what is left before it starts a second copy.

const childrenName = "services.pids"

// childStart tells when a process was started, in the system's own unit; "" when there is none or the system does not say.
func childStart(pid int) string {
	b, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "stat"))
	if err != nil {
		return ""
	}
	// The name in brackets may hold anything; field 22 is counted behind it. A zombie runs no more.
	f := strings.Fields(string(b[bytes.LastIndexByte(b, ')')+1:]))
	if len(f) < 20 || f[0] == "Z" {
		return ""
	}
	return f[19]
}

// noteChildren writes down which servers run. h.mu is held. It is not synced: a machine that restarts has none of them.
func (h *Host) noteChildren() {
	var b strings.Builder
	for name, c := range h.servers {
		if c != nil {
			if at := childStart(c.Process.Pid); at != "" {
				fmt.Fprintf(&b, "%d %s %s\n", c.Process.Pid, at, name)
			}
		}
	}
	path := filepath.Join(h.dir, childrenName)
	if vfs.MayChange(path) != nil {
		return
	}
	if b.Len() == 0 {
		_ = os.Remove(path)
		return
	}
	if h.SharedDir {
		fmt.Fprintf(&b, "host %s\n", standby.Host())
	}
	if err := spare.Do(h.dir, func() error { return os.WriteFile(path, []byte(b.String()), 0o640) }); err != nil {
		h.log.Warn().Str(obs.FieldAMQ, "AMQ5029W").Err(err).
			Msg("could not record the running service programs: if the queue manager is killed, the next start will not stop them")
	}
}

// EndLeftovers ends the programs that an earlier run of the queue manager left behind.
func (h *Host) EndLeftovers() {
	path := filepath.Join(h.dir, childrenName)
	b, err := os.ReadFile(path)
	if err != nil {
		return // an orderly end removed it
	}
	if _, host, ok := strings.Cut(string(b), "\nhost "); ok && strings.TrimSpace(host) != standby.Host() {
		_ = os.Remove(path) // the numbers mean nothing here
		return
	}
	type child struct {
		pid      int
		at, name string
	}
	var left []child
	for sc := bufio.NewScanner(bytes.NewReader(b)); sc.Scan(); {
		f := strings.Fields(sc.Text())
		if len(f) != 3 {
			continue
		}
		pid, err := strconv.Atoi(f[0])
		if err != nil || pid <= 1 || f[1] == "" || childStart(pid) != f[1] {
			continue
		}
		left = append(left, child{pid, f[1], f[2]})
		h.log.Warn().Str(obs.FieldAMQ, "AMQ5029W").Str("service", f[2]).Int("pid", pid).
			Msgf("stopping the program of service %s (process %d), left over from an earlier run of the queue manager", f[2], pid)
		signalTo(pid, syscall.SIGTERM)
	}
	for waited := time.Duration(0); len(left) > 0; waited += leftoverPoll {
		still := left[:0]
		for _, c := range left {
			if childStart(c.pid) == c.at {
				if waited >= serviceGrace {
					signalTo(c.pid, os.Kill)
				}
				still = append(still, c)
			}
		}
		if left = still; len(left) == 0 || waited > 2*serviceGrace {
			break
		}
		<-h.clk.After(leftoverPoll)
	}
	for _, c := range left {
		h.log.Error().Str(obs.FieldAMQ, "AMQ5029E").Str("service", c.name).Int("pid", c.pid).
			Msgf("the program of service %s (process %d), left over from an earlier run, cannot be stopped", c.name, c.pid)
	}
	_ = os.Remove(path)
}

func signalTo(pid int, sig os.Signal) {
	if p, err := os.FindProcess(pid); err == nil {
		_ = p.Signal(sig) // that it is gone is what is wanted
	}
}

const leftoverPoll = 20 * time.Millisecond
