package qmgr

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/attr"
	"github.com/qmgrd/qmgrd/internal/objdef"
)

// ErrExists: the store holds a queue manager already.
var ErrExists = errors.New("queue manager already exists")

// Create fills an empty store with what a new queue manager has: its own definition, the SYSTEM objects, the default
// channel authentication and authority records. All of it in one unit: it is there whole or not at all.
func Create(o Options) error {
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
	c := creator{m: m, u: &unit{}}
	if err := c.all(); err != nil {
		return err
	}
	if err := o.Store.Commit(context.Background(), &c.u.tx); err != nil {
		return fmt.Errorf("creating %s: %w", o.Name, err)
	}
	return nil
}

// creator collects the objects of a new queue manager.
type creator struct {
	m    *Manager
	u    *unit
	made []attr.SystemObject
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
	recordSystemObjects(&c.u.tx)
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
	m.putObject(c.u, &Object{Class: ClassQmgr, Name: objdef.QmgrName}, d)
	return nil
}

// newQmgrValue is the first value of attributes that follow from name and place of a queue manager.
func newQmgrValue(m *Manager, k string) string {
	switch {
	case k == "CERTLABL":
		return "ibmwebspheremq" + strings.ToLower(m.opt.Name)
	case m.opt.Dir != "":
		return m.opt.Dir + "/ssl/key"
	}
	return ""
}

// keyReposAtHome is how the key repository in the data directory is stored: the directory may be moved, and a new
// queue manager is made in a place that is not its last.
const keyReposAtHome = "+MQ_Q_MGR_DATA_PATH+/ssl/key"

// atHome puts the data directory of this run into a definition that was read.
func (m *Manager) atHome(d *Def) {
	if d.Kind == "QMGR" && d.Get("SSLKEYR") == keyReposAtHome {
		d.Set("SSLKEYR", newQmgrValue(m, "SSLKEYR"))
	}
}

// portable is a definition as it is stored.
func (m *Manager) portable(d *Def) *Def {
	if d.Kind != "QMGR" || m.opt.Dir == "" || d.Get("SSLKEYR") != newQmgrValue(m, "SSLKEYR") {
		return d
	}
	c := d.Clone()
	c.Set("SSLKEYR", keyReposAtHome)
	return c
}

func (c *creator) object(s attr.SystemObject) error {
	d, err := objdef.SystemDef(s)
	if err != nil {
		return err
	}
	d.StampCreated(c.m.opt.Clock.Now())
	if s.Kind == "SUB" {
		d.Set("SUBID", c.m.newSubID())
	}
	c.m.putObject(c.u, &Object{Class: objdef.ClassOf(s.Kind), Name: s.Name}, d)
	c.made = append(c.made, s)
	return nil
}

func (c *creator) chlauth(s attr.SystemObject) error {
	d, err := objdef.SystemChlauth(s)
	if err != nil {
		return err
	}
	d.StampAltered(c.m.opt.Clock.Now())
	c.m.putObject(c.u, &Object{Class: ClassChlauth, Name: d.Name}, d)
	return nil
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
	c.m.putObject(c.u, &Object{Class: ClassAuthrec, Name: d.Name}, d)
	return nil
}
