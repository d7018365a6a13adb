package main

import (
	"bufio"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon/temporary"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// temporaryProcess is a command that runs qmgrd start --temporary.
type temporaryProcess struct {
	*exec.Cmd
	in  io.WriteCloser
	out *bufio.Reader
}

// launchTemporary runs a line of sh, with its temporary files in tmp.
func launchTemporary(t *testing.T, tmp, line string) *temporaryProcess {
	t.Helper()
	cmd := exec.Command("sh", "-c", line)
	cmd.Env = append(os.Environ(), "TMPDIR="+tmp, "PATH="+testnet.Programs()+":"+os.Getenv("PATH"))
	cmd.Stderr = os.Stderr
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil || inErr != nil || outErr != nil {
		t.Fatal(err, inErr, outErr)
	}
	t.Cleanup(func() {
		in.Close()
		_ = cmd.Wait()
	})
	return &temporaryProcess{cmd, in, bufio.NewReader(out)}
}

func (p *temporaryProcess) ready(t *testing.T) (at temporary.Endpoints) {
	t.Helper()
	line, err := p.out.ReadBytes('\n')
	if err != nil || json.Unmarshal(line, &at) != nil {
		t.Fatalf("the first line is %q: %v", line, err)
	}
	return at
}

// awaitEnd returns when no process has the output open.
func (p *temporaryProcess) awaitEnd(t *testing.T) {
	t.Helper()
	if rest, err := io.ReadAll(p.out); len(rest) > 0 || err != nil {
		t.Errorf("further output %q: %v", rest, err)
	}
}

func wantDirectories(t *testing.T, tmp string, n int) {
	t.Helper()
	if left, err := os.ReadDir(tmp); len(left) != n || err != nil {
		t.Errorf("want %d directories: %v, %v", n, left, err)
	}
}

func TestTemporaryServerEndsAndDeletesItsData(t *testing.T) {
	for _, how := range []any{"input", "command", syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP} {
		tmp := t.TempDir()
		p := launchTemporary(t, tmp, "exec qmgrd start --temporary")
		at := p.ready(t)
		conn, err := mq.Connect(t.Context(), mq.Options{Addr: at.Address, Channel: at.Channel, QueueManager: at.QueueManager})
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		switch how {
		case "input":
			err = p.in.Close()
		case "command":
			err = exec.Command(filepath.Join(testnet.Programs(), "qmgrd"), "stop", "--immediate", "--data", at.Data, at.QueueManager).Run()
		default:
			err = p.Process.Signal(how.(syscall.Signal))
		}
		p.awaitEnd(t)
		if ended := p.Wait(); err != nil || ended != nil {
			t.Errorf("%v: %v, %v", how, err, ended)
		}
		wantDirectories(t, tmp, 0)
	}
}

func TestNextTemporaryServerRemovesWhatAKilledOneLeft(t *testing.T) {
	tmp := t.TempDir()
	killed, running := launchTemporary(t, tmp, "exec qmgrd start --temporary"), launchTemporary(t, tmp, "exec qmgrd start --temporary")
	left, used := killed.ready(t).Data, running.ready(t).Data
	if err := killed.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = killed.Wait()
	wantDirectories(t, tmp, 2)
	launchTemporary(t, tmp, "exec qmgrd start --temporary").ready(t)
	_, leftErr := os.Stat(left)
	if _, usedErr := os.Stat(used); leftErr == nil || usedErr != nil {
		t.Errorf("the killed server's directory: %v; the running one's: %v", leftErr, usedErr)
	}
}

func TestTwentyTemporaryServersEndWithTheirKilledParents(t *testing.T) {
	testtier.Long(t)
	tmp, pipes := t.TempDir(), t.TempDir()
	var parents []*temporaryProcess
	for i := range 20 { // each shell is the only writer of its server's input
		pipe := filepath.Join(pipes, strings.Repeat("p", i+1))
		parents = append(parents, launchTemporary(t, tmp, "mkfifo "+pipe+"; qmgrd start --temporary <"+pipe+" & exec 3>"+pipe+"; read line"))
	}
	for _, p := range parents {
		at := p.ready(t)
		conn, err := mq.Connect(t.Context(), mq.Options{Addr: at.Address, Channel: at.Channel})
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if err := conn.Put1(t.Context(), "SYSTEM.DEFAULT.LOCAL.QUEUE", mq.NewText("x"), mq.PutOptions{Syncpoint: true}); err != nil {
			t.Fatal(err)
		}
	}
	wantDirectories(t, tmp, 20)
	for _, p := range parents {
		if err := p.Process.Kill(); err != nil {
			t.Fatal(err)
		}
	}
	for _, p := range parents {
		p.awaitEnd(t)
	}
	wantDirectories(t, tmp, 0)
}
