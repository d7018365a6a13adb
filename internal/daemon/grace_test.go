package daemon

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/mq"
)

func TestGracePeriodEndsAStopThatHangs(t *testing.T) {
	t.Setenv("MQ_GRACE_PERIOD", "1")
	t.Setenv("MQ_APP_PASSWORD", "a long password")
	data, stops, ready, ended := t.TempDir(), make(chan StopRequest, 1), make(chan struct{}), make(chan error, 1)
	exited := make(chan struct{})
	exit := sync.OnceFunc(func() { close(exited) })
	script := filepath.Join(t.TempDir(), "high.mqsc")
	if err := os.WriteFile(script, []byte("DEFINE QLOCAL(DEV.HIGH) NPMCLASS(HIGH)\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	go func() {
		ended <- Run(t.Context(), Options{DataDir: data, Name: "QM1", Create: true, Dev: true, Listen: "127.0.0.1:0", Log: io.Discard,
			Scripts: []string{script}, Embedded: true, Stops: stops, Ready: func() { close(ready) }, Exit: func(int) { exit() }})
	}()
	select {
	case <-ready:
	case err := <-ended:
		t.Fatal(err)
	}
	c := connectLocally(t, data, nil)
	if err := c.Put1(t.Context(), "DEV.HIGH", &mq.Message{Persistence: mq.NonPersistent}, mq.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	stops <- StopRequest{Mode: store.Quiesce, Why: "terminated"} // a quiesce, so that the program holds it up
	select {
	case <-exited:
	case err := <-ended:
		t.Fatal("the stop did not wait: ", err)
	}
	if state, err := os.ReadFile(filepath.Join(data, "QM1", qmdir.StateName)); !strings.Contains(string(state), "lossAt") {
		t.Errorf("the loss is not recorded: %s, %v", state, err)
	}
	if err := errors.Join(c.Close(), <-ended); err != nil {
		t.Error(err)
	}
}
