package daemon

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/mq"
)

func TestSpaceOfRestoredMessagesReturnsIfTheScriptsLeaveTheirQueueNormal(t *testing.T) {
	testtier.Long(t)
	data, script := t.TempDir(), filepath.Join(t.TempDir(), "queues.mqsc")
	start := func(command string) func(store.StopMode) error {
		if err := os.WriteFile(script, []byte(command+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		return runHere(t, Options{DataDir: data, Name: "QM1", Create: true, Embedded: true, Scripts: []string{script}})
	}
	stop, c := start("DEFINE QLOCAL(Q) NPMCLASS(HIGH)"), connectLocally(t, data, nil)
	err := c.Put1(t.Context(), "Q", &mq.Message{Persistence: mq.NonPersistent}, mq.PutOptions{})
	if err = errors.Join(err, c.Close(), stop(store.Immediate)); err != nil {
		t.Fatal(err)
	}

	stop = start("DEFINE QLOCAL(Q) REPLACE")
	defer func() {
		if err := stop(store.Immediate); err != nil {
			t.Error(err)
		}
	}()
	for deadline := time.Now().Add(20 * time.Second); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		info, err := os.Stat(filepath.Join(paths.Dir(data, "QM1"), "kept.new"))
		if err == nil && info.Size() == 0 {
			return
		}
	}
	t.Error("kept.new has not become empty")
}
