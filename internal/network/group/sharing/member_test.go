package sharing

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

func TestCallEndsWhenItsClientIsClosed(t *testing.T) {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{"unix:" + filepath.Join(t.TempDir(), "absent")}, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	m := New(Options{})
	m.store = fixedStore{client: client}
	_, err = call(m, time.Minute, func(ctx context.Context, c *clientv3.Client) (*clientv3.GetResponse, error) {
		c.Close()
		return c.Get(ctx, "key")
	})
	if !errors.Is(err, context.Canceled) {
		t.Fatalf("got %v, want a cancelled call", err)
	}
}
