// Package programs tests replication, recovery groups, stops and systemd units through the commands that an operator types.
package programs

import (
	"os"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestMain(m *testing.M) { os.Exit(testnet.RunWithPrograms(m)) }
