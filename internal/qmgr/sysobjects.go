package qmgr

import (
	"errors"
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/catalog"
	"github.com/qmgrd/qmgrd/internal/store"
)

// ErrExists: the store holds a queue manager already.
var ErrExists = errors.New("queue manager already exists")

// Create fills an empty store with what a new queue manager has: its own definition, the SYSTEM objects, and the default
// channel authentication and authority records. It writes them in one transaction.
func Create(o Options) error {
	o.Hooks, o.Distributor = nil, nil // the queue manager does not run yet
	m, err := newManager(o)
	if err != nil {
		return err
	}
	defer m.cancel()
	if err := m.loadObjects(); err != nil {
		return err
	}
	if m.Lookup(ClassQmgr, objdef.QmgrName) != nil {
		return fmt.Errorf("%s: %w", o.Name, ErrExists)
	}
	c := creator{m: m, change: m.catalog.Begin()}
	defer c.change.End()
	if err := c.all(); err != nil {
		return err
	}
	if err := c.change.Apply(); err != nil {
		return fmt.Errorf("creating %s: %w", o.Name, err)
	}
	return nil
}

// InitialDefinitions returns what Create would give a queue manager with the name and directory of live.
func InitialDefinitions(live *Manager) (map[Key]*Def, error) {
	o := &live.opt
	m, err := newManager(Options{Name: o.Name, Dir: o.Dir, Store: store.OpenMem(), Clock: o.Clock, Log: o.Log})
	if err != nil {
		return nil, err
	}
	defer m.cancel()
	c := creator{m: m, change: m.catalog.Begin()}
	defer c.change.End()
	if err := c.all(); err != nil {
		return nil, err
	}
	all := map[Key]*Def{}
	for _, t := range c.change.Transitions() {
		all[t.Object.Key()] = t.New
	}
	return all, nil
}

// creator collects the objects of a new queue manager.
type creator struct {
	m      *Manager
	change *Change
	made   []attr.SystemObject
}

func (c *creator) put(class Class, name string, d *Def) error {
	objects, err := c.change.Latch(c.m.ctx, Key{Class: class, Name: name})
	if err == nil {
		c.change.Put(objects[0], d)
	}
	return err
}

func (c *creator) all() error {
	if err := c.qmgr(); err != nil {
		return err
	}
	for _, s := range attr.SystemObjects() {
		if s.QSG || s.Kind == "CHLAUTH" || s.Kind == "QMGR" {
			continue
		}
		if err := c.object(s); err != nil {
			return fmt.Errorf("%s: %w", s.Name, err)
		}
	}
	for _, s := range attr.SystemObjects() {
		if s.Kind == "CHLAUTH" {
			if err := c.chlauth(s); err != nil {
				return fmt.Errorf("channel authentication %s: %w", s.Name, err)
			}
		}
	}
	recordSystemObjects(&c.change.Tx)
	return c.authrecs()
}

// qmgr makes the queue manager's own definition.
func (c *creator) qmgr() error {
	m := c.m
	d, err := objdef.New("QMGR", m.opt.Name)
	if err != nil {
		return err
	}
	now := m.opt.Clock.Now()
	d.StampCreated(now)
	d.Set("QMNAME", m.opt.Name)
	d.Set("QMID", m.opt.Name+"_"+objdef.MQDate(now)+"_"+objdef.MQTime(now))
	for _, k := range []string{"CERTLABL", "SSLKEYR"} {
		d.Set(k, newQmgrValue(m, k))
	}
	return c.put(ClassQmgr, objdef.QmgrName, d)
}

// newQmgrValue returns the initial value of CERTLABL or SSLKEYR.
func newQmgrValue(m *Manager, k string) string {
	if k == "CERTLABL" {
		return "ibmwebspheremq" + strings.ToLower(m.opt.Name)
	}
	return catalog.KeyRepository(m.opt.Dir)
}

func (c *creator) object(s attr.SystemObject) error {
	d, err := objdef.SystemDef(s)
	if err != nil {
		return err
	}
	d.StampCreated(c.m.opt.Clock.Now())
	if s.Kind == "SUB" {
		d.Set("SUBID", c.m.subs.NewID())
	}
	c.made = append(c.made, s)
	return c.put(objdef.ClassOf(s.Kind), s.Name, d)
}

func (c *creator) chlauth(s attr.SystemObject) error {
	d, err := objdef.SystemChlauth(s)
	if err != nil {
		return err
	}
	d.StampAltered(c.m.opt.Clock.Now())
	return c.put(ClassChlauth, d.Name, d)
}

// authrecs gives the group mqm every authority over the objects, and the right to make more.
func (c *creator) authrecs() error {
	const g = objdef.OwnerGroup
	if err := c.authrec("QMGR", objdef.SelfProfile, g, objdef.AuthsOf["QMGR"]); err != nil {
		return err
	}
	for t := range objdef.AuthsOf {
		if err := c.authrec(t, objdef.ClassProfile, g, []string{objdef.CrtAuth}); err != nil {
			return err
		}
	}
	for _, s := range c.made {
		if t := objdef.AuthTypeOf(objdef.ClassOf(s.Kind)); t != "" {
			if err := c.authrec(t, s.Name, g, objdef.AuthsOf[t]); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *creator) authrec(objType, profile, group string, auths []string) error {
	if objType == "RQMNAME" {
		return nil // remote queue managers are not made
	}
	d, err := objdef.AuthrecDef(objType, profile, "GROUP", group)
	if err != nil {
		return err
	}
	set := map[string]bool{}
	for _, a := range auths {
		set[a] = true
	}
	d.Set("AUTHLIST", AuthList(set))
	return c.put(ClassAuthrec, d.Name, d)
}
