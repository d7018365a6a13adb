package daemon

import (
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/client/local"
	"github.com/qmgrd/qmgrd/mq"
)

// askToStop is what qmgrd stop sends.
func askToStop(t *testing.T, data, query string) {
	t.Helper()
	tr := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return paths.DialUnix(ctx, paths.Socket(data, "QM1"))
	}}
	defer tr.CloseIdleConnections()
	req, err := http.NewRequest(http.MethodPost, "http://qmgrd/qmgrd/stop?"+query, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("ibm-mq-rest-csrf-token", "")
	r, err := (&http.Client{Transport: tr}).Do(req)
	if err != nil {
		t.Fatal(err)
	}
	r.Body.Close()
	if r.StatusCode != http.StatusAccepted {
		t.Fatal(r.Status)
	}
}

func connectLocally(t *testing.T, data string, reconnect *mq.Reconnect) *mq.Conn {
	t.Helper()
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		conn, _, err := local.Dial(ctx, paths.Socket(data, "QM1"), os.Getpid())
		return conn, err
	}
	c, err := mq.Connect(t.Context(), mq.Options{Addr: local.Addr, Channel: local.Channel, Dial: dial, Reconnect: reconnect})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestLocalProgramIsToldToQuiesceAndToReconnect(t *testing.T) {
	data := t.TempDir()
	ready, ended := make(chan struct{}), make(chan error, 1)
	go func() {
		ended <- Run(t.Context(), Options{DataDir: data, Name: "QM1", Create: true, Log: io.Discard, Ready: func() { close(ready) }})
	}()
	receive(t, "the start", ready)
	c := connectLocally(t, data, &mq.Reconnect{})
	defer c.Close()
	askToStop(t, data, "mode=quiesce")
	receive(t, "the quiesce notice", c.Quiescing())
	askToStop(t, data, "mode=quiesce&reconnect=true")
	if err := receive(t, "the end", ended); err != nil {
		t.Error(err)
	}
}
