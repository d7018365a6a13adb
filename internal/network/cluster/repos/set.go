package repos

import (
	"fmt"
	"hash/fnv"
	"slices"
	"sort"
	"strings"
)

// Prefixes of record keys. The object's name follows.
const (
	ApplicationKey = "A/"
	ReceiverKey    = "C/"
	QueueKey       = "Q/"
	TopicKey       = "T/"
	// HandoverKey is no valid application name, so that earlier releases relay such a record and otherwise ignore it.
	HandoverKey = ApplicationKey + "%T/"
)

// Record is one advertised object. The protocol does not interpret Value.
type Record struct {
	Key   string `json:"k"`
	Value string `json:"v"`
}

// Name returns the key without its prefix.
func (r Record) Name() string {
	_, name, _ := strings.Cut(r.Key, "/")
	return name
}

// Records is a list sorted by key.
type Records []Record

// Sort puts the records in key order.
func (rs Records) Sort() {
	slices.SortFunc(rs, func(a, b Record) int { return strings.Compare(a.Key, b.Key) })
}

func (rs Records) from(key string) Records {
	return rs[sort.Search(len(rs), func(i int) bool { return rs[i].Key >= key }):]
}

// Find returns the record with a key.
func (rs Records) Find(key string) (Record, bool) {
	if rs = rs.from(key); len(rs) > 0 && rs[0].Key == key {
		return rs[0], true
	}
	return Record{}, false
}

// WithPrefix returns the records whose keys start with prefix.
func (rs Records) WithPrefix(prefix string) Records {
	rs = rs.from(prefix)
	return rs[:sort.Search(len(rs), func(i int) bool { return !strings.HasPrefix(rs[i].Key, prefix) })]
}

// Diff returns the records to put and the keys to drop that turn rs into next.
func (rs Records) Diff(next Records) (put Records, drop []string) {
	for len(rs) > 0 || len(next) > 0 {
		switch {
		case len(next) == 0 || len(rs) > 0 && rs[0].Key < next[0].Key:
			drop, rs = append(drop, rs[0].Key), rs[1:]
		case len(rs) == 0 || next[0].Key < rs[0].Key:
			put, next = append(put, next[0]), next[1:]
		default:
			if rs[0].Value != next[0].Value {
				put = append(put, next[0])
			}
			rs, next = rs[1:], next[1:]
		}
	}
	return put, drop
}

// patch applies the result of Diff to a copy.
func (rs Records) patch(put Records, drop []string) Records {
	out := make(Records, 0, len(rs)+len(put))
	for _, r := range rs {
		for len(put) > 0 && put[0].Key < r.Key {
			out, put = append(out, put[0]), put[1:]
		}
		_, dropped := slices.BinarySearch(drop, r.Key)
		if replaced := len(put) > 0 && put[0].Key == r.Key; !dropped && !replaced {
			out = append(out, r)
		}
	}
	return append(out, put...)
}

// Member is what a queue manager says about itself in one cluster.
type Member struct {
	QMID      string `json:"qmid"`
	Name      string `json:"name"`
	Full      bool   `json:"full,omitempty"` // it is a full repository
	Suspended bool   `json:"suspended,omitempty"`
	Joins     uint64 `json:"joins,omitempty"`
}

// Stamp identifies one state of a set.
type Stamp struct {
	Version uint64 `json:"version"`
	Hash    uint64 `json:"hash"`
}

// blocks reports whether a member that holds s would ignore the different state other.
func (s Stamp) blocks(other Stamp) bool { return s.Version >= other.Version && s != other }

// Set is everything that one member advertises in one cluster. It is immutable.
type Set struct {
	Member
	Stamp    Stamp   `json:"stamp"`
	Received int64   `json:"received"` // when this copy was stored, in Unix seconds
	Records  Records `json:"-"`
}

// Receivers returns the member's cluster-receiver channels. A member without any has left the cluster.
func (s *Set) Receivers() Records { return s.Records.WithPrefix(ReceiverKey) }

// Contact returns the member's identity and addresses.
func (s *Set) Contact() Contact { return Contact{s.Member, s.Receivers()} }

func hash(m Member, records Records) uint64 {
	h := fnv.New64a()
	buf := fmt.Appendf(nil, "%s %s %t %t %d\n", m.QMID, m.Name, m.Full, m.Suspended, m.Joins)
	h.Write(buf)
	for _, r := range records {
		buf = append(append(append(append(buf[:0], r.Key...), ' '), r.Value...), '\n')
		h.Write(buf)
	}
	return h.Sum64()
}

// Mark records that a full repository removed a member. It holds until the member's join count is higher.
type Mark struct {
	Joins  uint64 `json:"joins"`
	Silent bool   `json:"silent,omitempty"` // removed for silence, so the member rejoins by itself
	By     string `json:"by,omitempty"`     // the queue manager that ran RESET CLUSTER
}

func (m Mark) replaces(old Mark) bool {
	return m.Joins > old.Joins || m.Joins == old.Joins && old.Silent && !m.Silent
}
