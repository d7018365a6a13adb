package main

import (
	"net"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/qmgrd/qmgrd/internal/tests/faptest"
)

// cmdRefusing implements "refusing VAR ADDRESS": it sets VAR to a proxy for ADDRESS that refuses MULTIPLEX_SYNCGET.
func cmdRefusing(ts *testscript.TestScript, _ bool, args []string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	ts.Check(err)
	ts.Defer(func() { l.Close() })
	ts.Setenv(args[0], l.Addr().String())
	go faptest.RefuseSyncGet(l, args[1])
}
