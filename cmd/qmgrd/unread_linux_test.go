package main

import (
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// startPiped starts a command whose standard output is a pipe, and returns the reading end.
func (r *remoteRig) startPiped(line string) (*runningCommand, *os.File) {
	reader, writer, err := os.Pipe()
	if err != nil {
		r.t.Fatal(err)
	}
	defer writer.Close()
	r.t.Cleanup(func() { reader.Close() })
	c := &runningCommand{Cmd: r.command(line)}
	c.Stdout, c.Stderr = writer, &c.stderr
	if err := c.Start(); err != nil {
		r.t.Fatal(err)
	}
	return c, reader
}

func TestMessagesStayIfTheReaderEndsWithoutReading(t *testing.T) {
	r, ways := newConsumerRig(t)
	lines := []string{"amqsget Q QM1", "amqsgetc Q QM1", "amqsevt -m QM1 -q Q", "dmpmqmsg -m QM1 -I Q -f stdout"}
	for _, qm := range ways {
		lines = append(lines, "qmgrd get "+qm+" Q")
	}
	body := strings.Repeat("x", 200) // longer than the first lines of any program
	for _, line := range lines {
		r.must("qmgrd put QM1 Q --persistent "+body, "")
		c, reader := r.startPiped(line)
		testnet.Eventually(t, "the output of "+line, func() bool {
			unread, _ := unix.IoctlGetInt(int(reader.Fd()), unix.TIOCINQ)
			return unread > len(body)
		})
		reader.Close()
		if got := c.wait(); got.code == 0 || !strings.Contains(got.stderr, "ended without reading") {
			t.Errorf("%s: %v", line, got)
		}
		r.must("qmgrd get QM1 Q --count 1 --wait 20", "")
	}
}

func TestGetEndsForACallerThatReadsLast(t *testing.T) {
	testtier.Long(t)
	r, _ := newConsumerRig(t)
	r.must("qmgrd put QM1 Q hello", "")
	c, _ := r.startPiped("qmgrd get QM1 Q")
	if got := c.wait(); got.code != 0 || r.must("qmgrd browse QM1 Q", "") != "" {
		t.Error(got)
	}
}
