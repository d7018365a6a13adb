package dlq_test

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/leaks"
)

func TestMain(m *testing.M) { leaks.VerifyTestMain(m) }
