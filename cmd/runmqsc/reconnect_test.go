package main

import (
	"io"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestClientConnectsAgainAfterARestart(t *testing.T) {
	n := testnet.Start(t, "QM1", testnet.Options{Embedded: true})
	client := &clientDoor{places: []mq.Options{{Addr: n.Addr, Channel: testnet.ClientChannel}}}
	if err := client.probe(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer client.close()
	run := func(command string) error {
		_, err := client.script(t.Context(), strings.NewReader(command), io.Discard, mqsc.RunOptions{}, 0)
		return err
	}
	n.Stop()
	for range 3 {
		if run("DEFINE QLOCAL(Q.REFUSED)") == nil {
			t.Fatal("a command ran while the queue manager was stopped")
		}
	}
	n.Start()
	if err := run("DEFINE QLOCAL(Q.LATER)"); err != nil {
		t.Fatal(err)
	}
	if log := n.Changes("Q.*"); len(log) != 1 || log[0].Name != "Q.LATER" || log[0].Application != "runmqsc" {
		t.Errorf("the change log has %+v", log)
	}
}
