package replica

import (
	"errors"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/qmgrd/qmgrd/internal/store"
)

const (
	maxCachedBytes = 32 << 20
	entryOverhead  = 128 // memory of a cached entry besides its data
)

// storage is the store's log with a cache of the latest entries, so that applying and sending them needs no read.
// Only the loop uses it.
type storage struct {
	log    *store.ReplicaLog // nil until the instance has the group's data
	cache  []*pb.Entry       // consecutive
	cached int
}

// readFailure is the panic that takes a read error past Raft, which would make a panic of it anyway.
type readFailure struct{ err error }

func (s *storage) bounds() (prev, last uint64) {
	if s.log == nil {
		return 0, 0
	}
	return s.log.Bounds()
}

func (s *storage) applied() uint64 {
	if s.log == nil {
		return 0
	}
	return s.log.Applied().Index
}

// remember adds entries that are being appended.
func (s *storage) remember(entries []*pb.Entry) {
	if len(entries) == 0 {
		return
	}
	if n := len(s.cache); n > 0 && s.cache[n-1].GetIndex()+1 != entries[0].GetIndex() {
		s.cache, s.cached = nil, 0
	}
	for _, e := range entries {
		s.cache, s.cached = append(s.cache, e), s.cached+len(e.Data)+entryOverhead
	}
	s.forget(0)
}

// forget drops the entries up to index from the cache, and any more that exceed its limit.
func (s *storage) forget(index uint64) {
	for len(s.cache) > 0 && (s.cached > maxCachedBytes || s.cache[0].GetIndex() <= index) {
		s.cached -= len(s.cache[0].Data) + entryOverhead
		s.cache[0], s.cache = nil, s.cache[1:]
	}
}

func (s *storage) entry(index uint64) (*pb.Entry, error) {
	if len(s.cache) > 0 {
		if first := s.cache[0].GetIndex(); index >= first && index-first < uint64(len(s.cache)) {
			return s.cache[index-first], nil
		}
	}
	e, err := s.log.Entry(index)
	if errors.Is(err, store.ErrNoEntry) {
		return nil, raft.ErrCompacted
	}
	if err != nil {
		panic(readFailure{err})
	}
	return &pb.Entry{Index: &e.Index, Term: &e.Term, Type: pb.EntryType(e.Type).Enum(), Data: e.Data}, nil
}

func logEntry(e *pb.Entry) store.LogEntry {
	return store.LogEntry{Index: e.GetIndex(), Term: e.GetTerm(), Type: uint8(e.GetType()), Data: e.Data}
}

// raftStorage implements raft.Storage.
type raftStorage struct{ n *Node }

func (s raftStorage) InitialState() (*pb.HardState, *pb.ConfState, error) {
	state := &pb.HardState{Term: new(s.n.self.term), Vote: new(s.n.self.vote)}
	if log := s.n.storage.log; log != nil {
		state.Commit = new(log.Committed())
	}
	return state, s.n.members.confState(), nil
}

func (s raftStorage) Entries(lo, hi, limit uint64) ([]*pb.Entry, error) {
	if prev, last := s.n.storage.bounds(); lo <= prev {
		return nil, raft.ErrCompacted
	} else if hi > last+1 {
		return nil, raft.ErrUnavailable
	}
	var entries []*pb.Entry
	for size := uint64(0); lo < hi && (entries == nil || size < limit); lo++ {
		e, err := s.n.storage.entry(lo)
		if err != nil {
			return nil, err
		}
		if size += uint64(proto.Size(e)); size <= limit || entries == nil {
			entries = append(entries, e)
		}
	}
	return entries, nil
}

func (s raftStorage) Term(index uint64) (uint64, error) {
	if log := s.n.storage.log; log != nil {
		if term, ok := log.Term(index); ok {
			return term, nil
		}
	} else if index == 0 {
		return 0, nil
	}
	if prev, _ := s.n.storage.bounds(); index < prev {
		return 0, raft.ErrCompacted
	}
	return 0, raft.ErrUnavailable
}

func (s raftStorage) FirstIndex() (uint64, error) {
	prev, _ := s.n.storage.bounds()
	return prev + 1, nil
}

func (s raftStorage) LastIndex() (uint64, error) {
	_, last := s.n.storage.bounds()
	return last, nil
}

// Snapshot only describes the applied state. sendSnapshot replaces it by the checkpoint that it sends.
func (s raftStorage) Snapshot() (*pb.Snapshot, error) {
	if !s.n.storage.log.Indexed() {
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	return snapshotOf(s.n.storage.log.Applied(), s.n.members), nil
}

func snapshotOf(at store.Applied, m members) *pb.Snapshot {
	return &pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: &at.Index, Term: &at.Term, ConfState: m.confState()}}
}
