package testnet

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// InstanceNames are the names of a replicated queue manager's instances.
var InstanceNames = []string{"alpha", "beta", "gamma"}

// Replicated is a queue manager with three instances, each in a child process. An election can happen at any moment on a
// busy machine, so tests reach it through Retry.
type Replicated struct {
	Instances []*Node

	t       testing.TB
	stanzas string
}

// NewReplicated creates the instances without starting them. local holds further keys of the NativeHALocalInstance stanza.
// If existing is not nil, that stopped Process node becomes the last instance.
func NewReplicated(t testing.TB, name, local string, existing *Node) *Replicated {
	t.Helper()
	return newReplicated(t, name, local, "", existing)
}

// NewReleasedReplicated is NewReplicated with the program of a released commit, which each instance uses until its Upgrade.
func NewReleasedReplicated(t testing.TB, name, commit string) *Replicated {
	t.Helper()
	return newReplicated(t, name, "", commit, nil)
}

func newReplicated(t testing.TB, name, local, release string, existing *Node) *Replicated {
	t.Helper()
	r := &Replicated{t: t, stanzas: "NativeHALocalInstance:\n HeartbeatTimeout=1500\n" + local + "\n"}
	for _, instance := range InstanceNames {
		r.stanzas += fmt.Sprintf("NativeHAInstance:\n Name=%s\n ReplicationAddress=%s\n", instance, ConnName(FreeAddr(t)))
	}
	for i, instance := range InstanceNames {
		n := existing
		if n == nil || i < len(InstanceNames)-1 {
			n = New(t, name, Options{Process: true, Release: release, instance: instance})
		}
		n.opt.instance, n.opt.INI = instance, r.stanzas+"NativeHALocalInstance:\n Name="+instance+"\n"
		n.writeINI()
		r.Instances = append(r.Instances, n)
	}
	return r
}

// StartReplicated creates and starts a replicated queue manager.
func StartReplicated(t testing.TB, name string) *Replicated {
	t.Helper()
	r := NewReplicated(t, name, "", nil)
	r.Start()
	return r
}

// Start starts the instances that are down, waits until all three are in sync, and defines ClientChannel.
func (r *Replicated) Start() {
	r.t.Helper()
	for _, n := range r.Instances {
		n.Launch()
	}
	r.AwaitInSync()
	r.MQSC("%s", clientAccess())
}

// Launch starts an instance, if it is down, and waits until it answers.
func (n *Node) Launch() {
	n.t.Helper()
	if n.Running() {
		return
	}
	n.exited = make(chan error, 1)
	n.spawn(make(chan struct{}))
	Eventually(n.t, "instance "+n.opt.instance+" to answer", func() bool {
		select {
		case err := <-n.exited:
			n.stop = nil
			n.t.Fatalf("%s did not start: %v", n.opt.instance, err)
		default:
		}
		return n.Status().NativeHA != nil
	})
}

// Status returns the node's status, which is zero if it does not answer.
func (n *Node) Status() (st api.Status) {
	if n.paused.Load() {
		return st
	}
	if resp, err := n.client.Get("http://qmgrd/qmgrd/status"); err == nil {
		defer resp.Body.Close()
		if resp.StatusCode == http.StatusOK {
			_ = json.NewDecoder(resp.Body).Decode(&st)
		}
	}
	return st
}

// Recreate kills an instance, and replaces its directory with a new one. It does not start it.
func (n *Node) Recreate() {
	n.t.Helper()
	n.Kill()
	n.check(os.RemoveAll(n.Dir()))
	_, err := qmdir.Create(context.Background(), qmdir.CreateOptions{DataDir: n.DataDir, Name: n.Name, SegmentSize: 1 << 20, Instance: n.opt.instance})
	n.check(err)
	n.writeINI()
}

func (r *Replicated) active(inSync int) *Node {
	for _, n := range r.Instances {
		if st := n.Status(); st.Status == lifecycle.StatusRunning && st.NativeHA.Local().Role == api.RoleActive && st.NativeHA.InSync() >= inSync {
			return n
		}
	}
	return nil
}

// Active waits for an instance that serves clients.
func (r *Replicated) Active() (n *Node) {
	r.t.Helper()
	Eventually(r.t, "an active instance", func() bool { n = r.active(0); return n != nil })
	return n
}

// AwaitInSync waits until every instance reports QUORUM(3/3) and the active one serves clients, and returns that one.
func (r *Replicated) AwaitInSync() (active *Node) {
	r.t.Helper()
	Eventually(r.t, "three instances in sync", func() bool {
		for _, n := range r.Instances { // the active instance may not have noticed yet that another was replaced
			if ha := n.Status().NativeHA; ha == nil || !ha.Local().InSync || ha.InSync() < len(r.Instances) {
				return false
			}
		}
		active = r.active(len(r.Instances))
		return active != nil
	})
	return active
}

// Retry calls try with the active instance until it succeeds.
func (r *Replicated) Retry(what string, try func(active *Node) error) {
	r.t.Helper()
	var err error
	if !poll(func() bool { err = try(r.Active()); return err == nil }) {
		r.t.Fatalf("%s: %v", what, err)
	}
}

// MQSC runs a script that can be repeated, and returns its output.
func (r *Replicated) MQSC(format string, a ...any) (out string) {
	r.t.Helper()
	r.Retry("MQSC", func(n *Node) (err error) {
		out, err = n.TryMQSC(fmt.Sprintf(format, a...))
		return err
	})
	return out
}

// WaitFor repeats a command on the active instance until its output contains all the texts.
func (r *Replicated) WaitFor(display string, texts ...string) {
	r.t.Helper()
	r.Retry(display, func(n *Node) error {
		if out, _ := n.TryMQSC(display); !containsAll(out, texts) {
			return fmt.Errorf("never showed %q:\n%s", texts, out)
		}
		return nil
	})
}

// Addr lists the listeners of all instances, for mq.Options.
func (r *Replicated) Addr() string {
	return r.Instances[0].Addr + "," + r.Instances[1].Addr + "," + r.Instances[2].Addr
}

// ConnName lists the listeners of all instances as a CONNAME.
func (r *Replicated) ConnName() string {
	var names []string
	for _, n := range r.Instances {
		names = append(names, n.ConnName())
	}
	return strings.Join(names, ",")
}
