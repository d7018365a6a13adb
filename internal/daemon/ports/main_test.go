package ports

import (
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/leaks"
)

func TestMain(m *testing.M) { leaks.VerifyTestMain(m) }

// testTimeout only catches a hang.
const testTimeout = 2 * time.Minute
