package fap_test

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/faptest"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// BenchmarkPutGet is one client that puts 1 KiB and gets it, with queues in memory: the price of the protocol.
func BenchmarkPutGet(b *testing.B) {
	s := start(b, faptest.New(b, "Q1"), nil, nil)
	put, get := newPut(string(make([]byte, 1024)), 0), newGet(0, 0)
	p := s.client(b)
	q := p.open(1, "Q1")
	b.ReportAllocs()
	for b.Loop() {
		p.call(wire.MQPUT, 1, q, put)
		p.call(wire.MQGET, 1, q, get)
	}
}
