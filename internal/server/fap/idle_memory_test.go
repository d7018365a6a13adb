//go:build !race

// The race detector enlarges stack frames, so this figure would not be the program's.

package fap_test

import (
	"net"
	"runtime"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/faptest"
)

// TestIdleMemory: what a connected client that does nothing costs. 10,000 of them must fit into 300 MiB.
func TestIdleMemory(t *testing.T) {
	const clients, most = 400, 30 << 10
	s := start(t, faptest.New(t, "Q1"), nil, nil)
	used := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapInuse + m.StackInuse
	}
	before := used()
	keep := make([]net.Conn, 0, clients)
	for i := 0; i < clients; i++ {
		keep = append(keep, s.client(t).nc)
	}
	if each := (used() - before) / clients; each > most {
		t.Errorf("%d bytes for each of %d clients, at most %d are wanted", each, len(keep), most)
	} else {
		t.Logf("%d bytes for each client", each)
	}
}
