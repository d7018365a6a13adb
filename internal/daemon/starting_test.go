package daemon

import (
	"bytes"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
)

// slowLog calls hold before it opens a log segment.
type slowLog struct {
	*errfs.FS
	hold func()
}

func (s slowLog) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	if strings.HasSuffix(name, ".seg") {
		s.hold()
	}
	return s.FS.OpenFile(name, flag, perm)
}

func TestStartIsVisibleAndDamageIsFoundAfterIt(t *testing.T) {
	data := t.TempDir()
	client := http.Client{Transport: adminsock.Transport(paths.Socket(data, "QM1"))}
	ask := func(method, path, body string) string {
		req, _ := http.NewRequest(method, "http://q"+path, strings.NewReader(body))
		req.Header.Set("ibm-mq-rest-csrf-token", "")
		req.Header.Set("ibm-mq-md-persistence", "persistent")
		req.Header.Set("Content-Type", "text/plain")
		resp, err := client.Do(req)
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		text, _ := io.ReadAll(resp.Body)
		return resp.Status + " " + string(text)
	}
	want := func(got string, texts ...string) {
		t.Helper()
		for _, text := range texts {
			if !strings.Contains(got, text) {
				t.Errorf("no %q in %s", text, got)
			}
		}
	}
	run := func(whileOpening, whenReady func()) {
		stops := make(chan StopRequest, 1)
		err := Run(t.Context(), Options{Name: "QM1", DataDir: data, Create: true, Log: io.Discard, Embedded: true, Stops: stops,
			FS: slowLog{errfs.New(vfs.OS()), sync.OnceFunc(whileOpening)}, Ready: func() { whenReady(); stops <- StopRequest{} }})
		if err != nil {
			t.Fatal(err)
		}
	}

	body := strings.Repeat("an intact body ", 500)
	run(func() {}, func() {
		want(ask("POST", "/ibmmq/rest/v2/messaging/qmgr/QM1/queue/SYSTEM.DEFAULT.LOCAL.QUEUE/message", body), "201 ")
	})
	state := filepath.Join(paths.Dir(data, "QM1"), "state.db")
	contents, err := os.ReadFile(state)
	if err != nil || os.WriteFile(state, bytes.ReplaceAll(contents, []byte("an intact body"), []byte("a damaged body")), 0o600) != nil {
		t.Fatal("cannot damage the message: ", err)
	}
	asked := false
	run(func() {
		asked = true
		want(ask("GET", "/healthz", ""), "200 ")
		want(ask("GET", "/readyz", ""), "503 ", "is starting")
		want(ask("GET", "/qmgrd/status", ""), lifecycle.StatusStarting, "reading the recovery log (0 MB so far)")
	}, func() {
		for limit := time.Now().Add(time.Minute); !strings.Contains(ask("GET", "/qmgrd/status", ""), "damaged") && time.Now().Before(limit); {
			time.Sleep(5 * time.Millisecond)
		}
		want(ask("GET", "/qmgrd/status", ""), lifecycle.StatusRunning, "qmgrd check QM1")
	})
	if !asked {
		t.Error("the start opened no log segment")
	}
}
