package node

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
)

// childOf returns the process of a member's node, or 0.
func childOf(member string) int {
	lists, _ := filepath.Glob("/proc/self/task/*/children")
	for _, list := range lists {
		children, _ := os.ReadFile(list)
		for pid := range strings.FieldsSeq(string(children)) {
			if args, _ := os.ReadFile("/proc/" + pid + "/cmdline"); string(args) == childName+"\x00"+member+"\x00" {
				n, _ := strconv.Atoi(pid)
				return n
			}
		}
	}
	return 0
}

func TestOnlyAHungChildIsRestarted(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	until := func(what string, condition func() bool) {
		t.Helper()
		for start := time.Now(); !condition(); time.Sleep(5 * time.Millisecond) {
			if time.Since(start) > 2*time.Minute {
				t.Fatal("timed out waiting for", what)
			}
		}
	}
	c := Config{Group: "QSG1", Member: "HUNG", Dir: filepath.Join(t.TempDir(), "group")}
	if err := Create(t.Context(), &c, "", nil); err != nil {
		t.Fatal(err)
	}
	pulse := make(chan time.Time)
	e := startEmbedded(c, new(zerolog.Nop()), pulse)
	defer e.Close()
	until("the node", func() bool { return e.Roles() != nil })
	first := childOf(c.Member)
	if first == 0 {
		t.Fatal("the child was not found")
	}
	for range 3 {
		for range hungAfter / 2 {
			pulse <- time.Time{}
		}
		until("a sign of life", func() bool { return e.silence.Load() <= 1 })
	}
	if childOf(c.Member) != first {
		t.Fatal("a child that responds was restarted")
	}
	if err := syscall.Kill(first, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	until("the end of the hung child", func() bool {
		if e.silence.Load() < hungAfter {
			select {
			case pulse <- time.Time{}:
			default:
			}
		}
		return childOf(c.Member) != first
	})
	until("a new node", func() bool { return childOf(c.Member) != 0 && e.Roles() != nil })
}
