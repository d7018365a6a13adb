package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/network/cluster/repos"
	"github.com/qmgrd/qmgrd/internal/store"
)

// The keys of the state table are words separated by blanks. docs/format/cluster.md describes them.
const (
	stateTable = store.TableMeta

	keyLocal    = "cluster.1.local"
	keySet      = "cluster.1.set"
	keyRecord   = "cluster.1.record"
	keySender   = "cluster.1.sender"
	keyTemplate = "cluster.1.name"
	keyHalted   = "cluster.1.halted"
)

func (r *repository) write(value any, key ...string) {
	r.writes[strings.Join(key, " ")], _ = json.Marshal(value) // plain data always encodes
}

func (r *repository) erase(key ...string) { r.writes[strings.Join(key, " ")] = nil }

// storeSet writes only the records that have changed.
func (r *repository) storeSet(cluster string, c repos.Replacement) {
	var qmid string
	var before, after repos.Records
	if c.Old != nil {
		qmid, before = c.Old.QMID, c.Old.Records
		r.erase(keySet, cluster, qmid)
	}
	if c.New != nil {
		qmid, after = c.New.QMID, c.New.Records
		r.write(c.New, keySet, cluster, qmid)
	}
	put, drop := before.Diff(after)
	for _, record := range put {
		r.write(record.Value, keyRecord, cluster, qmid, record.Key)
	}
	for _, key := range drop {
		r.erase(keyRecord, cluster, qmid, key)
	}
}

// readRows decodes the rows of one kind. fn gets the rest of each key.
func readRows[T any](s *Service, kind string, fn func(key string, value T)) error {
	return s.qm.RangeState(stateTable, []byte(kind+" "), func(key, data []byte) error {
		var value T
		if err := json.Unmarshal(data, &value); err != nil {
			return fmt.Errorf("stored cluster state %q: %w", key, err)
		}
		fn(string(key[len(kind)+1:]), value)
		return nil
	})
}

func (s *Service) turnLoad() error {
	s.turn.Lock()
	defer s.turn.Unlock()
	return s.load()
}

// load reads the repository from the store, unless it is in memory.
func (s *Service) load() error {
	if s.qm == nil || s.ctx.Err() != nil {
		return errNotRunning
	}
	if s.repo != nil {
		return nil
	}
	r := &repository{s: s, machines: map[string]*repos.Machine{}, senders: map[string]senderRecord{}, names: map[string]string{},
		refreshed: map[string]int64{}, halted: map[string]bool{}, parts: map[[24]byte]*repos.Assembler{}, writes: map[string][]byte{}}
	err := errors.Join(r.loadMachines(),
		readRows(s, keySender, func(name string, record senderRecord) { r.senders[name] = record }),
		readRows(s, keyTemplate, func(template, name string) { r.names[template] = name }),
		readRows(s, keyHalted, func(name string, halted bool) { r.halted[name] = halted }))
	if err == nil {
		s.repo = r
	}
	return err
}

func (r *repository) loadMachines() error {
	records, sets, locals := map[string]repos.Records{}, map[string][]*repos.Set{}, map[string]repos.Local{}
	err := errors.Join(
		readRows(r.s, keyLocal, func(cluster string, local repos.Local) { locals[cluster] = local }),
		readRows(r.s, keyRecord, func(key, value string) {
			at := max(0, strings.LastIndexByte(key, ' '))
			records[key[:at]] = append(records[key[:at]], repos.Record{Key: strings.TrimSpace(key[at:]), Value: value})
		}),
		readRows(r.s, keySet, func(key string, set repos.Set) {
			cluster, _, _ := strings.Cut(key, " ")
			set.Records = records[key]
			set.Records.Sort()
			sets[cluster] = append(sets[cluster], &set)
		}))
	for cluster, stored := range sets {
		r.addMachine(cluster, stored, locals[cluster])
	}
	return err
}

func (r *repository) addMachine(cluster string, stored []*repos.Set, local repos.Local) {
	r.machines[cluster] = repos.New(cluster, r.s.qm.ID(), r.s.qm.Name(), stored, local, r.s.now())
}

// unload backs out the unit of work and drops the state in memory.
func (s *Service) unload() {
	if s.repo != nil && s.repo.conn != nil {
		s.repo.conn.Break()
	}
	s.repo = nil
}
