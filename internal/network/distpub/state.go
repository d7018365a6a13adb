package distpub

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

const (
	stateVersion = 1
	stateKey     = "pubsub.1.hierarchy"
)

// storedState is the one message on SYSTEM.HIERARCHY.STATE.
type storedState struct {
	Version int `json:"version"`
	hierarchy.State
}

func decodeState(data []byte) (*hierarchy.State, error) {
	var stored storedState
	if json.Unmarshal(data, &stored) != nil || stored.Version != stateVersion || !stored.Epoch.Valid() {
		return nil, mqi.Wrap("MQGET", stateQueue, mqi.MQRC_FORMAT_ERROR, errors.New("its message is not a hierarchy state of version 1"))
	}
	return new(stored.WithOwners()), nil
}

// stateCopy is the entry that keeps the relations if the state queue is cleared, deleted or damaged.
func stateCopy(state hierarchy.State) qmgr.StateEntry {
	data, _ := json.Marshal(storedState{stateVersion, state}) // plain data always encodes
	return qmgr.StateEntry{Table: store.TableMeta, Key: []byte(stateKey), Value: data}
}

// loadState reads the stored state, unless that has been done.
func (e *Engine) loadState(ctx context.Context) error {
	r := &e.relations
	if r.loaded {
		return nil
	}
	_ = e.m.RangeState(store.TableMeta, []byte(stateKey), func(_, data []byte) error { // without a copy, the queue decides
		state, err := decodeState(data)
		if err == nil {
			r.state, r.copied = *state, true
		}
		return err
	})
	var stored *hierarchy.State
	err := e.withStateQueue(ctx, func(in input) error {
		m, err := in.get(ctx, mqi.MQGMO_BROWSE_FIRST, mqi.Token{})
		if m != nil {
			stored, err = decodeState(m.Data)
		}
		for m != nil && err == nil { // the first is outdated if it was damaged, and has been repaired since the last save
			if m, err = in.get(ctx, mqi.MQGMO_BROWSE_NEXT, mqi.Token{}); m == nil {
				break
			}
			if newer, err := decodeState(m.Data); err == nil {
				stored = newer
			}
		}
		return err
	})
	switch r.loaded = err == nil; {
	case err != nil:
		e.assumeEpoch(cmp.Or(r.state.Epoch, e.now())) // later than every relation began, so that publications keep flowing
	case stored != nil:
		stored.Epoch = max(stored.Epoch, r.state.Epoch)
		r.state = *stored
	default:
		e.recoverState()
	}
	return err
}

// recoverState deals with an empty state queue. Data of the previous release has no copy of the state; the owners of
// proxy subscriptions then count as relations until they answer.
func (e *Engine) recoverState() {
	s := &e.relations.state
	for _, peer := range e.interest.proxyOwners() {
		if e.relations.copied || peer.Cluster != "" {
			continue
		}
		e.assumeEpoch(max(s.Epoch, e.now()))
		if peer.QMgr == e.configuredParent() {
			s.Parent = hierarchy.Parent{Name: peer.QMgr, Since: 1, Active: true}
		} else {
			s.Children = append(s.Children, hierarchy.Child{Name: peer.QMgr, Since: 1})
		}
	}
	*s = s.WithOwners()
	if names := slices.Sorted(maps.Keys(s.Neighbors())); len(names) > 0 {
		e.log.logf(zerolog.WarnLevel, msgStateLost, stateQueue, "the state on %s was lost. The relations to %.500s and their proxy subscriptions "+
			"are kept. To end one, use RESET QMGR TYPE(PUBSUB)", stateQueue, strings.Join(names, ", "))
	}
}

// saveState replaces the contents of the state queue, and the copy. It writes the other entries in the same unit of work.
func (e *Engine) saveState(ctx context.Context, state hierarchy.State, others ...qmgr.StateEntry) error {
	entry := stateCopy(state)
	return e.withStateQueue(ctx, func(in input) error {
		for _, other := range others {
			if err := in.conn.SetState(other.Table, other.Key, other.Value); err != nil {
				return err
			}
		}
		for {
			switch old, err := in.get(ctx, mqi.MQGMO_SYNCPOINT, mqi.Token{}); {
			case err != nil:
				return err
			case old == nil:
				return cmp.Or(put(ctx, in.conn, stateQueue, "", entry.Value), in.conn.SetState(entry.Table, entry.Key, entry.Value))
			}
		}
	})
}

func (e *Engine) withStateQueue(ctx context.Context, work func(input) error) error {
	if rc, _ := e.queues.availability(stateQueue); rc != 0 {
		return mqi.E("MQOPEN", stateQueue, rc)
	}
	return e.queues.transact(ctx, func(c *qmgr.Conn) error {
		in, err := openInput(ctx, c, stateQueue)
		if err != nil {
			return err
		}
		defer c.Close(ctx, in.handle, mqi.MQCO_NONE)
		return work(in)
	})
}
