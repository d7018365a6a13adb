package operations_test

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestSelectorOfTheFirstReleaseIsNamedAndNotExported(t *testing.T) {
	node := testnet.Start(t, "QM1", testnet.Options{})
	node.MQSC("DEFINE QLOCAL(Q)\nDEFINE SUB(OLD) TOPICSTR('t') DEST(Q) SELECTOR('day <> ''2026''')")
	node.Stop()
	st, err := store.Start(store.Options{Dir: node.Dir()})
	if err != nil {
		t.Fatal(err)
	}
	var tx store.Tx
	err = st.Range(store.TableSubs, nil, nil, func(k, v []byte) error {
		tx.Set(store.TableSubs, k, []byte(strings.Replace(string(v), "day <>", "day >=", 1)))
		return nil
	})
	if err := errors.Join(err, st.Submit(&tx).Wait(t.Context()), st.Close(store.Immediate, nil)); err != nil {
		t.Fatal(err)
	}
	if warnings, err := qmdir.SelectorWarnings(node.DataDir, "QM1"); len(warnings) != 1 || !strings.Contains(warnings[0], `"OLD"`) {
		t.Errorf("%q, %v", warnings, err)
	}
	node.Start()
	reply, err := node.HTTP().Get("http://localhost/qmgrd/export")
	if err != nil {
		t.Fatal(err)
	}
	defer reply.Body.Close()
	script, _ := io.ReadAll(reply.Body)
	if !strings.Contains(string(script), "* DEFINE SUB('OLD')") {
		t.Errorf("export:\n%s", script)
	}
	testnet.Start(t, "QM2", testnet.Options{}).MQSC("%s", script)
}
