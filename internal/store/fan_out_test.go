package store

import (
	"runtime"
	"testing"
)

func TestCacheCountsASharedBodyOnce(t *testing.T) {
	c, body := newCache(1<<20), make([]byte, 100<<10)
	var puts, removes Tx
	for q := range QID(100) {
		puts.Put(q, 1, Rec{Head: []byte("head"), Body: body, Persistent: true})
		removes.Remove(q, 1, true)
	}
	if c.apply(&puts); len(c.m) != 100 {
		t.Fatalf("%d of 100 copies are cached", len(c.m))
	}
	last := removes.Split(99)
	if c.apply(&removes); c.bytes < int64(len(body)) {
		t.Fatalf("the last copy counts as %d bytes", c.bytes)
	}
	if c.apply(&last); c.bytes != 0 {
		t.Fatalf("an empty cache counts %d bytes", c.bytes)
	}
}

func TestWidePublicationAllocatesLittlePerQueue(t *testing.T) {
	const queues = 2000
	s := OpenMem()
	defer s.Close(Preempt, nil)
	var tx Tx
	for q := range QID(queues) {
		tx.Put(q+1, 1, Rec{Head: []byte("head")})
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	err := s.Commit(t.Context(), &tx)
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / queues; err != nil || each > 4096 {
		t.Fatalf("%d bytes for each queue: %v", each, err)
	}
}
