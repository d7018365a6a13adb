package web

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// newClient returns a client of a new server that has the queue A.
func newClient(t *testing.T) *api.Client {
	s := newServer(t)
	defineA(t, s)
	conn, _ := serveUnix(t, s)("")
	client := api.NewClient("QM1", adminsock.New(conn.RemoteAddr().String()), func(err error) error { return err })
	t.Cleanup(client.Close)
	return client
}

func TestTheClientPutsAndGetsMessages(t *testing.T) {
	client, body := newClient(t), []byte{0xff, 0}
	var frames bytes.Buffer
	check(t, api.WriteFrame(&frames, body))
	descriptor := api.Descriptor{Persistent: new(true), Priority: new(7), ReplyTo: "R@QM2", Binary: true, Properties: []string{"a=b"}}
	replies, err := client.Put(t.Context(), api.PutRequest{Queue: "A", Appl: "test", Descriptor: descriptor}, &frames)
	check(t, err)
	check(t, replies.Each(func([]byte) error { return nil }))
	for i, want := range []int{1, 1, 0} {
		request := api.GetRequest{Queue: "A", Browse: i == 0, Properties: true}
		n, err := client.Get(t.Context(), request, api.ReceiverFunc(func(line []byte, m *api.Message) error {
			got := fmt.Sprintln(m.Persistence, m.Priority, m.ReplyToQmgr, m.PutApplName, m.Properties["a"], m.Data())
			if got != "1 7 QM2 test b [255 0]\n" {
				t.Errorf("%s", line)
			}
			return nil
		}))
		if n.Received != want || err != nil {
			t.Errorf("call %d returned %+v and %v", i, n, err)
		}
	}
	_, err = client.Get(t.Context(), api.GetRequest{Queue: "NONE"}, nil)
	if refusal, ok := errors.AsType[*adminsock.Refusal](err); !ok || refusal.RC != mqi.MQRC_UNKNOWN_OBJECT_NAME {
		t.Errorf("an unknown queue: %v", err)
	}
}

func TestTheClientDisplaysAttributes(t *testing.T) {
	type queue struct{ MaxDepth int }
	client := newClient(t)
	for name, want := range map[string][]queue{"A": {{5000}}, "NONE": nil} {
		got, err := api.Display[queue](t.Context(), client, mqsc.JSONCommand{Qualifier: "qlocal", Name: name})
		if !slices.Equal(got, want) || err != nil {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
	if _, err := api.Display[queue](t.Context(), client, mqsc.JSONCommand{Qualifier: "nothing"}); !errors.As(err, new(api.DisplayError)) {
		t.Errorf("a syntax error: %v", err)
	}
	reply, err := client.Run(t.Context(), "STOP CONN(0123456789ABCDEF)")
	if err != nil || !reply.Failed() || !reply.HasReason(mqi.MQRC_HCONN_ERROR) { // amqsstop relies on this reason
		t.Errorf("stopping an unknown connection: %+v, %v", reply, err)
	}
}
