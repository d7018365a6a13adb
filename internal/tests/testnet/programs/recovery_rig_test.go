//go:build !race && !invariants

package programs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/ha/recovery/history"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// region is a group of QM1. The other group reaches it through proxies.
type region struct {
	t         *testing.T
	name      string
	hosts     []*haHost
	listeners []string
	ports     []string
	links     []*testnet.Link
	other     *region

	role, local, remote string // GroupRole, and further keys of the two stanzas

	startFlags []string
}

func (r *region) ok(errs ...error) {
	r.t.Helper()
	if err := errors.Join(errs...); err != nil {
		r.t.Fatal(err)
	}
}

func newRegions(t *testing.T, size int) (east, west *region) {
	east, west = &region{t: t, name: "east", role: "Live"}, &region{t: t, name: "west", role: "Recovery"}
	east.other, west.other = west, east
	for _, r := range []*region{east, west} {
		r.hosts = newHAHosts(t)[:size]
		for i := range size {
			r.listeners, r.ports = append(r.listeners, testnet.FreeAddr(t)), append(r.ports, testnet.FreeAddr(t))
			r.links = append(r.links, testnet.NewLink(t, r.ports[i]))
		}
		t.Cleanup(func() {
			for _, h := range r.hosts {
				if log, _ := os.ReadFile(h.path("errors/AMQERR01.LOG")); t.Failed() {
					entries := regexp.MustCompile(`(?m)^AMQ.*(\n.+)*`).FindAllString(string(log), -1)
					t.Logf("%s %s: %s %q\n%s", r.name, h.name, h.status().Status, h.status().Warnings, strings.Join(entries[max(len(entries)-8, 0):], "\n"))
				}
			}
		})
	}
	return east, west
}

const regionObjects = `DEFINE QLOCAL(Q) DEFPSIST(YES) MAXDEPTH(999999) MAXMSGL(4194304) REPLACE
DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) MCAUSER('app') REPLACE
SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('app') AUTHADD(CONNECT,INQ)
SET AUTHREC PROFILE('**') OBJTYPE(QUEUE) PRINCIPAL('app') AUTHADD(ALLMQI)
ALTER QMGR CONNAUTH(' ')
REFRESH SECURITY TYPE(CONNAUTH)`

// startRegions starts two groups of one, with a message on Q.
func startRegions(t *testing.T) (east, west *region) {
	east, west = newRegions(t, 1)
	east.startBoth()
	return east, west
}

func (r *region) startBoth() {
	r.t.Helper()
	r.other.start()
	r.start()
	r.mqsc(regionObjects)
	r.put("first")
	r.awaitCopy()
}

func (h *haHost) path(name string) string { return filepath.Join(h.data, "QM1", name) }

func (h *haHost) status() api.Status {
	st, _ := qmdir.StatusOf(context.Background(), h.data, "QM1")
	return st
}

// start creates what is missing, writes qm.ini, and starts the instances that are down.
func (r *region) start() {
	r.t.Helper()
	var addresses []string
	for _, l := range r.other.links {
		addresses = append(addresses, l.ConnName())
	}
	for i, h := range r.hosts {
		if h.status().PID != 0 {
			continue
		}
		if _, err := os.Stat(h.path("")); err != nil {
			h.want(0, "", "crtmqm", "-lr", h.name, "QM1")
		}
		ini := fmt.Sprintf("Log:\n SegmentSize=1M\nNativeHALocalInstance:\n Name=%s\n HeartbeatTimeout=3000\n GroupName=%s\n GroupRole=%s\n GroupLocalAddress=%s\n%s\n"+
			"NativeHARecoveryGroup:\n GroupName=%s\n ReplicationAddress=%s\n%s\n",
			h.name, r.name, r.role, r.ports[i], r.local, r.other.name, strings.Join(addresses, ","), r.remote)
		for _, each := range r.hosts {
			if len(r.hosts) > 1 {
				ini += fmt.Sprintf("NativeHAInstance:\n Name=%s\n ReplicationAddress=%s\n", each.name, each.addr)
			}
		}
		r.ok(os.WriteFile(h.path("qm.ini"), []byte(ini), 0o600))
		h.want(0, "", append([]string{"qmgrd", "start", "QM1", "--detach", "--listen", r.listeners[i]}, r.startFlags...)...)
	}
}

func (h *haHost) powerOff() {
	h.t.Helper()
	testnet.Eventually(h.t, "the process to end", func() bool { testnet.KillAll(h.data); return strings.HasPrefix(h.status().Status, "Ended") })
}

func (r *region) kill() {
	for _, h := range r.hosts {
		h.powerOff()
	}
}

func (r *region) restartAs(role, remote string) {
	r.t.Helper()
	r.kill()
	r.role, r.remote = role, remote
	r.start()
}

// await returns the leader once its status meets a condition.
func (r *region) await(what string, met func(*recovery.Status) bool) (leader *haHost) {
	r.t.Helper()
	testnet.Eventually(r.t, what+" in "+r.name, func() bool {
		for _, leader = range r.hosts {
			st := leader.status()
			if (st.Status == lifecycle.StatusRunning || st.Status == lifecycle.StatusLeader) && st.NativeHA != nil && met(st.NativeHA.Groups) {
				return true
			}
		}
		return false
	})
	return leader
}

func (r *region) awaitState(role history.Role, status string) *haHost {
	r.t.Helper()
	return r.await(fmt.Sprint(role, " and ", status), func(s *recovery.Status) bool { return s.Local.Role == role && s.Status == status })
}

func (r *region) serving() *haHost {
	r.t.Helper()
	return r.await("service", func(s *recovery.Status) bool { return s.Local.Serving })
}

func (r *region) awaitCopy() {
	r.t.Helper()
	r.await("no backlog", func(s *recovery.Status) bool { return s.Local.Serving && s.Status == recovery.Normal && s.Backlog == 0 })
	r.other.awaitState(history.Recovery, recovery.Normal)
}

func (r *region) rebases() (n uint64) {
	r.await("a leader", func(s *recovery.Status) bool { n = s.Rebases; return true })
	return n
}

func (r *region) eachLink(do func(*testnet.Link)) {
	for i := range r.links {
		do(r.links[i])
		do(r.other.links[i])
	}
}

// recover repeats a recovery command on the leader while it is refused.
func (r *region) recover(args ...string) (out string) {
	r.t.Helper()
	var code int
	testnet.Eventually(r.t, args[0], func() bool {
		leader := r.await("a leader", func(*recovery.Status) bool { return true })
		out, code = leader.run("", append([]string{"qmgrd", "recovery", args[0], "QM1", "--timeout", "1m"}, args[1:]...)...)
		return code != exitUnchanged
	})
	if code != 0 {
		r.t.Fatalf("%s: %s", args[0], out)
	}
	return out
}

func (r *region) do(input string, argv ...string) string {
	r.t.Helper()
	out, code := r.serving().run(input+"\n", argv...)
	if code != 0 {
		r.t.Fatalf("%q: %s", argv, out)
	}
	return out
}

func (r *region) mqsc(script string) string { r.t.Helper(); return r.do(script, "runmqsc", "QM1") }
func (r *region) put(lines string)          { r.t.Helper(); r.do(lines, "qmgrd", "put", "QM1", "Q") }

func (r *region) wantQueue(queue, want string) {
	r.t.Helper()
	if got := strings.Join(strings.Fields(r.do("", "qmgrd", "browse", "QM1", queue)), " "); got != want {
		r.t.Fatalf("%s in %s has %.300q, want %.300q", queue, r.name, got, want)
	}
}

func (r *region) connect() *mq.Conn {
	r.t.Helper()
	r.serving()
	c, err := mq.Connect(r.t.Context(), mq.Options{Addr: strings.Join(r.listeners, ","), Channel: "APP"})
	r.ok(err)
	r.t.Cleanup(func() { c.Close() })
	return c
}

// churn puts and gets megabytes, which leaves only log.
func (r *region) churn(megabytes int) {
	r.t.Helper()
	r.mqsc("DEFINE QLOCAL(CHURN) LIKE(Q) REPLACE")
	c, ctx := r.connect(), r.t.Context()
	q, err := c.Open(ctx, "CHURN", mq.Output|mq.InputShared)
	r.ok(err)
	for range 4 * megabytes {
		r.ok(q.Put(ctx, mq.NewMessage(make([]byte, 250_000)), mq.PutOptions{}))
		_, err := q.Get(ctx, mq.GetOptions{})
		r.ok(err)
	}
	r.ok(c.Disconnect(ctx))
}

// outgrowLocalLog writes more log than a group keeps for its own replicas. Unlike churn, it goes on after an election.
func (r *region) outgrowLocalLog() {
	r.t.Helper()
	lines := strings.Repeat(strings.Repeat("x", 50_000)+"\n", 100)
	for range 6 {
		testnet.Eventually(r.t, "5 MB of log", func() bool {
			h := r.serving()
			h.run("DEFINE QLOCAL(CHURN) LIKE(Q)\nCLEAR QLOCAL(CHURN)\n", "runmqsc", "QM1")
			_, code := h.run(lines, "qmgrd", "put", "QM1", "CHURN")
			return code == 0
		})
	}
}
