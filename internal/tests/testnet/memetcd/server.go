// Package memetcd is the part of etcd that a queue-sharing group uses, in memory, for tests under testing/synctest.
// TestStoreContract in package group runs the same checks against it and against etcd.
package memetcd

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Server stands for a whole etcd cluster.
type Server struct {
	commitTime time.Duration
	outages    atomic.Int32

	mu                  sync.Mutex
	revision, compacted int64
	keys                keySet
	history             []change
	changed             chan struct{} // closed and replaced by each revision
	leases              map[int64]*lease
	lastLease           int64
}

type change struct {
	event    *clientv3.Event
	previous *mvccpb.KeyValue // nil if the key was absent
}

type lease struct {
	ttl    time.Duration
	expiry *time.Timer
}

// New returns an empty cluster in which a write takes commitTime.
func New(commitTime time.Duration) *Server {
	return &Server{commitTime: commitTime, revision: 1, changed: make(chan struct{}), leases: map[int64]*lease{}}
}

// LoseQuorum leaves all requests unanswered until regain is called. A new leader renews every lease, so none expires meanwhile.
func (s *Server) LoseQuorum() (regain func()) {
	s.outages.Add(1)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.outages.Add(-1)
		for _, l := range s.leases {
			l.expiry.Reset(l.ttl)
		}
	}
}

// Revision returns the current revision.
func (s *Server) Revision() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.revision
}

// Expire ends the lease of a key, if it has one.
func (s *Server) Expire(key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i, found := s.keys.search([]byte(key)); found {
		_ = s.revoke(s.keys[i].Lease)
	}
}

func (s *Server) grant(ttl time.Duration) int64 {
	s.lastLease++
	id := s.lastLease
	s.leases[id] = &lease{ttl, time.AfterFunc(ttl, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.outages.Load() == 0 {
			_ = s.revoke(id)
		}
	})}
	return id
}

func (s *Server) revoke(id int64) error {
	if s.leases[id] == nil {
		return rpctypes.ErrLeaseNotFound
	}
	s.leases[id].expiry.Stop()
	delete(s.leases, id)
	s.remove(slices.DeleteFunc(slices.Clone(s.keys), func(kv *mvccpb.KeyValue) bool { return kv.Lease != id }))
	s.publish()
	return nil
}

// publish completes a revision, if anything has changed.
func (s *Server) publish() {
	if len(s.since(s.revision+1)) > 0 {
		close(s.changed)
		s.revision, s.changed = s.revision+1, make(chan struct{})
	}
}

// since returns the changes from a revision on.
func (s *Server) since(revision int64) []change {
	i, _ := slices.BinarySearchFunc(s.history, revision, func(c change, r int64) int { return cmp.Compare(c.event.Kv.ModRevision, r) })
	return s.history[i:]
}

func (s *Server) compact(revision int64) error {
	switch {
	case revision <= s.compacted:
		return rpctypes.ErrCompacted
	case revision > s.revision:
		return rpctypes.ErrFutureRev
	}
	s.compacted, s.history = revision, s.since(revision)
	return nil
}
