package qmgr

import (
	"maps"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr/catalog"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/store"
)

// changePath is one way to change definitions. prepare returns the call that makes the change.
type changePath struct {
	prepare        func(r *rig, c *Conn) func() error
	logged, events int
	full           mqi.RC // on a full disk; 0 if the change needs no disk
}

func commandPath(text string) func(*rig, *Conn) func() error {
	return func(r *rig, _ *Conn) func() error {
		return func() error {
			if reply := r.cmd(text); reply.Failed() {
				return mqi.E(text, "", mqi.RC(reply.RC))
			}
			return nil
		}
	}
}

func openPath(model string) func(*rig, *Conn) func() error {
	return func(_ *rig, c *Conn) func() error {
		od := mqi.DefaultOD()
		od.ObjectName = model
		return func() error { _, err := c.Open(bg, &od, mqi.MQOO_INQUIRE); return err }
	}
}

func subscribePath(name string, options int32) func(*rig, *Conn) func() error {
	return func(_ *rig, c *Conn) func() error {
		sd := subSD("t", options|mqi.MQSO_MANAGED, named(name))
		sd.SubUserData = "changed"
		return func() error { _, _, err := c.Subscribe(bg, sd, 0); return err }
	}
}

func setPath(queue string) func(*rig, *Conn) func() error {
	return func(r *rig, c *Conn) func() error {
		h := r.openQ(c, queue, mqi.MQOO_SET)
		return func() error { return c.Set(bg, h, []int32{mqi.MQIA_INHIBIT_PUT}, []int32{1}, nil) }
	}
}

var proxyPeer, proxyPatterns = pubsub.Peer{QMgr: "QM2"}, []pubsub.Pattern{{Topic: "p"}}

var changePaths = map[string]changePath{
	"DEFINE":            {commandPath("DEFINE QLOCAL(NEW)"), 1, 1, mqi.MQRC_STORAGE_MEDIUM_FULL},
	"ALTER":             {commandPath("ALTER QLOCAL(Q) MAXDEPTH(1)"), 1, 2, mqi.MQRC_STORAGE_MEDIUM_FULL},
	"DELETE":            {commandPath("DELETE QLOCAL(Q)"), 1, 1, mqi.MQRC_STORAGE_MEDIUM_FULL},
	"DEFINE SUB":        {commandPath("DEFINE SUB(NEW) TOPICSTR('t') DESTCLAS(MANAGED)"), 2, 1, mqi.MQRC_STORAGE_MEDIUM_FULL},
	"MQOPEN, permanent": {openPath("PERMANENT"), 1, 1, mqi.MQRC_STORAGE_MEDIUM_FULL},
	"MQOPEN, temporary": {openPath("TEMPORARY"), 0, 0, 0},
	"MQSET":             {setPath("Q"), 1, 2, mqi.MQRC_STORAGE_MEDIUM_FULL},
	"MQSET, temporary":  {setPath("TEMPORARY"), 0, 0, 0},
	"MQSUB, durable":    {subscribePath("NEW", mqi.MQSO_CREATE|mqi.MQSO_DURABLE), 2, 0, mqi.MQRC_RESOURCE_PROBLEM},
	"MQSUB, nondurable": {subscribePath("NEW", mqi.MQSO_CREATE), 0, 0, 0},
	"MQSUB, alteration": {subscribePath("S", mqi.MQSO_ALTER|mqi.MQSO_DURABLE), 1, 0, mqi.MQRC_RESOURCE_PROBLEM},
	"MQCLOSE of a queue": {func(r *rig, c *Conn) func() error {
		h := r.openQ(c, "PERMANENT", mqi.MQOO_INQUIRE)
		return func() error { return c.Close(bg, h, mqi.MQCO_DELETE) }
	}, 1, 1, mqi.MQRC_STORAGE_MEDIUM_FULL},
	"MQCLOSE of a subscription": {func(r *rig, c *Conn) func() error {
		_, h, err := c.Subscribe(bg, subSD("t", mqi.MQSO_RESUME|mqi.MQSO_DURABLE|mqi.MQSO_MANAGED, named("S")), 0)
		wantRC(r.t, err, 0)
		return func() error { return c.Close(bg, h, mqi.MQCO_REMOVE_SUB) }
	}, 1, 0, mqi.MQRC_STORAGE_MEDIUM_FULL},
	"a new proxy": {func(r *rig, _ *Conn) func() error {
		return func() error { return r.m.subs.AddProxies(bg, proxyPeer, proxyPatterns) }
	}, 0, 0, mqi.MQRC_RESOURCE_PROBLEM},
	"the end of a proxy": {func(r *rig, _ *Conn) func() error {
		wantRC(r.t, r.m.subs.AddProxies(bg, proxyPeer, proxyPatterns), 0)
		return func() error { return r.m.subs.RemoveProxies(bg, proxyPeer, proxyPatterns) }
	}, 0, 0, mqi.MQRC_RESOURCE_PROBLEM},
}

// encodedDefinitions returns the definitions in effect, or only those that belong in the store.
func encodedDefinitions(m *Manager, onlyStored bool) map[Key]string {
	encoded := map[Key]string{}
	for k, d := range m.catalog.Definitions() {
		if !onlyStored || catalog.IsStored(d) {
			encoded[k] = string(d.Encode(0))
		}
	}
	return encoded
}

// Each way to change definitions has its own change log entries, events and reason codes. A refused change leaves no trace.
func TestEveryWayToChangeDefinitions(t *testing.T) {
	for name, path := range changePaths {
		for _, failure := range []error{nil, store.ErrFull, store.ErrFailed} {
			log := changelog.New(t.TempDir(), 1<<20, testTime.UTC, func(err error) { t.Error(err) })
			t.Cleanup(func() { _ = log.Close() })
			disk := &slowStore{Store: store.OpenMem()}
			r := newRig(t, started, with(func(o *Options) { o.Store, o.Changes = disk, log }))
			for _, text := range []string{"DEFINE QLOCAL(Q)", "DEFINE QMODEL(PERMANENT) DEFTYPE(PERMDYN)", "DEFINE QMODEL(TEMPORARY)",
				"DEFINE SUB(S) TOPICSTR('t') DESTCLAS(MANAGED)", "ALTER QMGR CONFIGEV(ENABLED)"} {
				r.ok(text)
			}
			call := path.prepare(r, r.connect())
			count := func() (logged, events int) {
				page, err := log.Read(changelog.Query{Limit: changelog.MaxEntries})
				wantRC(t, err, 0)
				return len(page.Entries), r.m.Lookup(ClassQueue, "SYSTEM.ADMIN.CONFIG.EVENT").Queue.depth()
			}
			wantLogged, wantEvents := count()
			before, want := encodedDefinitions(r.m, false), mqi.RC(0)
			switch {
			case failure == nil, path.full == 0:
				wantLogged, wantEvents = wantLogged+path.logged, wantEvents+path.events
			case failure == store.ErrFull:
				want = path.full
			default:
				want = mqi.MQRC_CONNECTION_BROKEN
			}
			disk.set(nil, failure)
			_, rc := mqi.Reason(call())
			disk.set(nil, nil)
			logged, events := count()
			if changed := !maps.Equal(before, encodedDefinitions(r.m, false)); rc != want || changed != (want == 0) || logged != wantLogged || events != wantEvents {
				t.Errorf("%s with %v: reason %d, want %d; changed %t; %d entries, want %d; %d events, want %d",
					name, failure, rc, want, changed, logged, wantLogged, events, wantEvents)
			}
			stored, err := newManager(r.opt)
			if err == nil {
				defer stored.cancel()
				err = stored.loadObjects()
			}
			if err != nil || !maps.Equal(encodedDefinitions(stored, false), encodedDefinitions(r.m, true)) {
				t.Errorf("%s with %v: the store differs from the catalog (%v)", name, failure, err)
			}
		}
	}
}
