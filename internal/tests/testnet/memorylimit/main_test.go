package memorylimit

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/qsgtest"
	"github.com/qmgrd/qmgrd/mq"
)

func TestMain(m *testing.M) {
	qsgtest.Enable()
	testnet.Main(m)
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func message(text string, persistence mq.Persistence) *mq.Message {
	m := mq.NewText(text)
	m.Persistence = persistence
	return m
}
