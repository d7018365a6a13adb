package daemon

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/store"
)

// wantUpgradeWarning checks a queue manager as if 0.9.0 had stopped it.
func wantUpgradeWarning(t *testing.T, data, want string) {
	t.Helper()
	err := os.WriteFile(filepath.Join(paths.Dir(data, "QM1"), qmdir.StateName), []byte(`{"status":"Ended normally"}`), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	warnings, err := UpgradeWarnings(data, "QM1")
	if err != nil || !strings.Contains(strings.Join(warnings, "\n"), want) {
		t.Errorf("no %s in %q, %v", want, warnings, err)
	}
}

func TestUpgradeCheckReadsTheUsersOfAReplicatedQueueManager(t *testing.T) {
	data, users := createShared(t), auth.NewUsers()
	options := qmdir.StoreOptions(paths.Dir(data, "QM1"), config.Config{})
	st, err := store.Open(options)
	if err = errors.Join(err, users.Set("app", "a long password", []string{"apps"})); err != nil {
		t.Fatal(err)
	}
	var tx store.Tx
	tx.Set(store.TableMeta, []byte("nativeha.users"), []byte(strings.Replace(string(users.Format()), ":apps", ":apps, mqm", 1)))
	err = errors.Join(st.Commit(t.Context(), &tx), st.Close(store.Immediate, nil), store.Replicate(options, store.Applied{}))
	if err != nil {
		t.Fatal(err)
	}
	wantUpgradeWarning(t, data, `user "app" is now in every group`)
}

func TestUpgradeCheckFindsTheLastStartInAnOlderErrorLog(t *testing.T) {
	data := createShared(t)
	dir := paths.Dir(data, "QM1")
	script := filepath.Join(dir, "auto.mqsc")
	for name, text := range map[string]string{
		"auto.mqsc":           "ALTER CHANNEL(MISTYPED) CHLTYPE(SVRCONN) MCAUSER('nobody')\n",
		"errors/AMQERR03.LOG": "\nAMQ8940E: " + script + ":1: not found\n\nAMQ5051I: ready\n",
		"errors/AMQERR02.LOG": "later entries\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	wantUpgradeWarning(t, data, "the command on line 1 restricts access")
}
