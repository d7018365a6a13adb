package node

import (
	"io"
	"net/http/httptest"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"go.uber.org/zap"
)

// openWatch is the body of a watch request that sends nothing and stays open.
type openWatch struct {
	reading, closing, mayClose chan struct{}
	once                       sync.Once
}

func (w *openWatch) Read([]byte) (int, error) {
	w.once.Do(func() { close(w.reading) })
	<-w.closing
	return 0, io.ErrClosedPipe
}

func (w *openWatch) Close() error {
	close(w.closing)
	<-w.mayClose
	return nil
}

func TestWatchThatArrivesDuringAStopDoesNotBlockIt(t *testing.T) {
	t.Parallel()
	c := Config{Group: "QSG1", Member: "STOPPING", Dir: filepath.Join(t.TempDir(), "group")}
	if err := Create(t.Context(), &c, "", nil); err != nil {
		t.Fatal(err)
	}
	settings, err := c.etcdSettings("", zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	s, err := startServer(settings)
	if err != nil {
		t.Fatal(err)
	}
	mayClose, stopped := make(chan struct{}), make(chan struct{})
	watch := func() *openWatch {
		body := &openWatch{reading: make(chan struct{}), closing: make(chan struct{}), mayClose: mayClose}
		r := httptest.NewRequest("POST", "/etcdserverpb.Watch/Watch", body)
		r.ProtoMajor = 2
		r.Header.Set("Content-Type", "application/grpc")
		go s.ServeHTTP(httptest.NewRecorder(), r)
		<-body.reading
		return body
	}
	early := watch()
	go func() { s.stop(io.NopCloser(nil)); close(stopped) }()
	<-early.closing
	watch()
	close(mayClose)
	select {
	case <-stopped:
	case <-time.After(time.Minute):
		t.Fatal("the node does not stop")
	}
}
