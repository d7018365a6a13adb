package dlq_test

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/leaks"
)

func TestMain(m *testing.M) { leaks.VerifyTestMain(m) }
