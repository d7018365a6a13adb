// Package operations_test tests backups, monitoring, the trace and the logs of running queue managers.
package operations_test

import (
	"errors"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestMain(m *testing.M) {
	testnet.RunChild()
	testnet.Economize()
	m.Run()
}

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}
