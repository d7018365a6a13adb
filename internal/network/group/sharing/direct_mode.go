package sharing

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/network/group/direct"
)

// This file decides the group's mode of direct delivery.

// directSetting is the mode's key in the table meta.
const directSetting = "direct"

// initialMode gives a new group its mode.
func initialMode(k keyspace) clientv3.Op {
	setting := k.key(meta, directSetting)
	return when(clientv3.OpPut(setting, string(direct.Persistent)), unchanged(setting, 0))
}

// SetDirect changes a group's mode of direct delivery.
func SetDirect(ctx context.Context, c clientv3.KV, group string, mode direct.Mode) error {
	_, err := c.Txn(ctx).Then(clientv3.OpPut(keysOf(group).key(meta, directSetting), string(mode))).Commit()
	return err
}

// ReadDirect returns a group's mode of direct delivery.
func ReadDirect(ctx context.Context, c clientv3.KV, group string) (direct.Mode, error) {
	resp, err := c.Txn(ctx).Then(clientv3.OpGet(keysOf(group).key(meta, directSetting))).Commit()
	if err != nil {
		return direct.Off, err
	}
	return modeOf(entryAt(resp, 0)), nil
}

func modeOf(setting Entry) direct.Mode {
	if setting.Value == "" {
		return direct.Off
	}
	mode, _ := direct.ParseMode(setting.Value) // that of a later release counts as off
	return mode
}

// DirectMode returns the mode that is in effect.
func (m *Member) DirectMode() direct.Mode {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.directMode()
}

// directMode is off while a member is active that would take a copy for an ordinary message.
func (v *view) directMode() direct.Mode {
	for member, e := range v.tables[Active] {
		if v.tables[links][member].Revision != e.Revision {
			return direct.Off
		}
	}
	return modeOf(v.tables[meta][directSetting])
}

// SafeDirectMode returns the widest mode in which no member, active or not, loses a message on its way.
func (m *Member) SafeDirectMode() direct.Mode {
	if m.opt.LinkAddress == "" {
		return direct.Off
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, loaded := m.tables[Roster][m.opt.Name]; !loaded {
		return direct.Persistent
	}
	for member, enrolled := range m.tables[Roster] {
		// The entry outlasts its session, so an earlier release may have joined since. The lane has the fence of the last writer.
		lastSeen := max(enrolled.Revision, m.tables[Active][member].Revision, parseFence(m.tables[lanes][member].Value))
		if m.tables[synced][member].Revision < lastSeen {
			return direct.Persistent
		}
	}
	return direct.All
}
