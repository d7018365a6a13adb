package testnet

import (
	"slices"
	"testing"
)

func TestMain(m *testing.M) { Main(m) }

func TestNodesKeepMessagesOverRestarts(t *testing.T) {
	a, b := Start(t, "A", Options{}), Start(t, "B", Options{Process: true})
	Channel(a, b, "")
	for n, end := range map[*Node]func(){a: a.Stop, b: b.Kill} {
		n.Put("DLQ", "one", "two")
		end()
		n.Start()
		n.WaitDepth("DLQ", 2)
		if depth, got := n.Depth("DLQ"), n.Drain("DLQ"); depth != 2 || !slices.Equal(got, []string{"one", "two"}) {
			t.Errorf("%s: depth %d, messages %q", n.Name, depth, got)
		}
	}
}
