package ports

import (
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/tests/leaks"
)

func TestMain(m *testing.M) { leaks.VerifyTestMain(m) }

// testTimeout only catches a hang.
const testTimeout = 2 * time.Minute
