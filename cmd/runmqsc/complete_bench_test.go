package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// BenchmarkCompletion defines 50,000 queues on the scratch queue manager that RUNMQSC_BENCH_QM names, and times one Tab.
func BenchmarkCompletion(b *testing.B) {
	s := &session{f: &flags{qmgr: os.Getenv("RUNMQSC_BENCH_QM")}}
	if s.f.qmgr == "" {
		b.Skip("set RUNMQSC_BENCH_QM to a running scratch queue manager")
	}
	if err := s.open(); err != nil {
		b.Fatal(err)
	}
	defer s.door.close()
	var script strings.Builder
	for i := range 50000 {
		fmt.Fprintf(&script, "DEFINE QLOCAL(BENCH.%05d) REPLACE\n", i)
	}
	if res, err := s.door.script(b.Context(), strings.NewReader(script.String()), io.Discard, mqsc.RunOptions{}, 0); err != nil || res.ExitCode() != 0 {
		b.Fatal(res, err)
	}
	for prefix, want := range map[string]int{"BENCH.": 50000, "BENCH.123": 100} {
		b.Run(prefix, func(b *testing.B) {
			for b.Loop() {
				listed := 0
				c := completer{names: s.names, list: func(names []string) { listed = len(names) }}
				line := []rune("DISPLAY QLOCAL(" + prefix)
				if c.complete("", line, len(line)); listed != want {
					b.Fatalf("%d names, want %d", listed, want)
				}
			}
		})
	}
}
