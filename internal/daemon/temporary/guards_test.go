package temporary

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/mq"
)

func freePort(t *testing.T) int {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	return l.Addr().(*net.TCPAddr).Port
}

func TestPortsAndDirectoryArePrivate(t *testing.T) {
	s := start(t, "")
	if len(s.sockets) != 4 {
		t.Errorf("%d sockets", len(s.sockets))
	}
	for _, l := range s.sockets {
		if !l.Addr().(*net.TCPAddr).IP.IsLoopback() {
			t.Errorf("listening on %s", l.Addr())
		}
	}
	if info, err := os.Stat(s.Data); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the directory: %v, %v", info, err)
	}
}

func TestForeignPagesAreRefused(t *testing.T) {
	s := start(t, queues)
	a := open(t, connect(t, s), "A")
	must(t, a.Put(t.Context(), mq.NewText("x"), mq.PutOptions{}))
	for _, header := range [][]string{{"Origin", "https://example.org"}, {"Origin", "null"}, {"Origin", "http://127.0.0.1:1"},
		{"Host", "rebound.example.org"}, {"Sec-Fetch-Site", "cross-site"}, {"Sec-Fetch-Site", "same-site"}} {
		for _, route := range []string{"POST /qmgrd/reset", "POST /qmgrd/break", "POST /qmgrd/restart", "GET /qmgrd/export"} {
			method, path, _ := strings.Cut(route, " ")
			if status, _ := request(t, method, s.HTTP+path, "", header...); status != http.StatusForbidden {
				t.Errorf("%s with %v: %d", route, header, status)
			}
		}
	}
	if status, _ := request(t, "GET", s.HTTP+"/qmgrd/reset", ""); status != http.StatusMethodNotAllowed {
		t.Errorf("GET: %d", status)
	}
	expect(t, "queue", drain(t, a), "x")
}

func TestClientsStartNoProgramAndNoListener(t *testing.T) {
	trace, port := filepath.Join(t.TempDir(), "ran"), freePort(t)
	s := start(t, fmt.Sprintf("DEFINE LISTENER(L) TRPTYPE(TCP) IPADDR('127.0.0.1') PORT(%d) CONTROL(QMGR)\nSTART LISTENER(L)", port))
	mqsc(t, s, fmt.Sprintf(`DEFINE SERVICE(S) CONTROL(QMGR) STARTCMD('touch') STARTARG('%[1]s') STOPCMD('touch') STOPARG('%[1]s') STDOUT('%[1]s')
DEFINE CHANNEL(OTHER) CHLTYPE(AMQP) LOCLADDR('127.0.0.1') PORT(%[2]d)
ALTER CHANNEL(TEST.AMQP) CHLTYPE(AMQP) PORT(%[2]d)`, trace, port))
	for _, command := range []string{"START SERVICE(S)", "STOP SERVICE(S)", "START LISTENER(L)", "START CHANNEL(OTHER)"} {
		if report := mqsc(t, s, command); !strings.Contains(report, "a temporary queue manager starts no programs") {
			t.Errorf("%s: %s", command, report)
		}
	}
	address := fmt.Sprint("127.0.0.1:", port)
	if status, reply := request(t, "POST", s.HTTP+"/qmgrd/listeners?address="+address, "", "ibm-mq-rest-csrf-token", "x"); status != http.StatusBadRequest {
		t.Errorf("runmqlsr: %d %s", status, reply)
	}
	post(t, s, "restart")
	status, err := qmdir.StatusOf(t.Context(), s.Data, s.QueueManager)
	if err != nil || len(status.Listeners) != 1 || status.Listeners[0].Address != s.Address || status.AMQPPorts != 0 {
		t.Errorf("after a restart: %+v, %v", status, err)
	}
	must(t, s.Close())
	if _, err := os.Stat(trace); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the service has run: %v", err)
	}
}

func TestEmbeddedServerMayStartListeners(t *testing.T) {
	script := filepath.Join(t.TempDir(), "test.mqsc")
	must(t, os.WriteFile(script, fmt.Appendf(nil, `DEFINE LISTENER(L) TRPTYPE(TCP) IPADDR('127.0.0.1') PORT(%d)
START LISTENER(L)
DEFINE SERVICE(S) STARTCMD('true')
START SERVICE(S)`, freePort(t)), 0o600))
	s, err := Start(t.Context(), Options{Scripts: []string{script}, Log: io.Discard})
	must(t, err)
	defer s.Close()
	if status, err := qmdir.StatusOf(t.Context(), s.Data, s.QueueManager); err != nil || len(status.Listeners) != 2 || status.HTTP != "" {
		t.Errorf("%+v, %v", status, err)
	}
}

func TestNormalQueueManagerHasNoTestRoutes(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	data, ready, ended := t.TempDir(), make(chan struct{}), make(chan error, 1)
	go func() {
		ended <- daemon.Run(ctx, daemon.Options{Name: "QM1", DataDir: data, Create: true, HTTP: "127.0.0.1:0", HTTPInsecure: true, Embedded: true,
			Log: io.Discard, Ready: func() { close(ready) }})
	}()
	select {
	case <-ready:
	case err := <-ended:
		t.Fatal(err)
	}
	defer func() { stop(); must(t, <-ended) }()
	running, err := qmdir.StatusOf(ctx, data, "QM1")
	must(t, err)
	socket := adminsock.New(paths.Socket(data, "QM1"))
	defer socket.Close()
	for _, path := range []string{"/qmgrd/reset", "/qmgrd/break", "/qmgrd/restart"} {
		if status, _ := request(t, "POST", "http://"+running.HTTP+path, "", "ibm-mq-rest-csrf-token", "x"); status != http.StatusNotFound {
			t.Errorf("%s: %d", path, status)
		}
		reply, err := socket.Do(ctx, adminsock.Request{Method: "POST", Path: path})
		must(t, err)
		if reply.Body.Close(); reply.StatusCode != http.StatusNotFound {
			t.Errorf("%s on the socket: %d", path, reply.StatusCode)
		}
	}
}

func TestOnlyOwnDirectoriesOfDeadServersAreRemoved(t *testing.T) {
	parent := t.TempDir()
	t.Setenv("TMPDIR", parent)
	live, err := newDirectory()
	must(t, err)
	defer live.remove()
	create := func(dir string, age time.Duration, files ...string) string {
		dir = filepath.Join(parent, dir)
		must(t, os.Mkdir(dir, 0o700))
		for _, name := range files {
			must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700), os.WriteFile(filepath.Join(dir, name), nil, 0o600))
		}
		must(t, os.Chtimes(dir, time.Time{}, time.Now().Add(-age)))
		return dir
	}
	dead := []string{create(dirPrefix+"killed", 0, markerName, "QM1/qm.ini"), create(dirPrefix+"killed-early", time.Hour, newMarkerName)}
	adopted, linked := create(dirPrefix+"adopted", 0, markerName, "QM1/qm.ini"), create("other-name", time.Hour, markerName)
	kept := []string{live.path, adopted, filepath.Join(linked, markerName), create(dirPrefix+"starting", 0, newMarkerName),
		create(dirPrefix+"unmarked", time.Hour, "QM1/qm.ini")}
	must(t, os.Symlink(linked, filepath.Join(parent, dirPrefix+"link")))
	lock, err := qmdir.Lock(paths.Dir(adopted, "QM1"), "QM1")
	must(t, err)
	defer lock.Close()
	check := func(exists bool, paths []string) {
		t.Helper()
		for _, path := range paths {
			if _, err := os.Stat(path); (err == nil) != exists {
				t.Errorf("%s: %v", path, err)
			}
		}
	}
	removeAbandoned(parent, os.Geteuid()+1)
	check(true, dead)
	removeAbandoned(parent, os.Geteuid())
	check(false, dead)
	check(true, kept)
}
