//go:build !linux

package recovery

import "testing"

func mountSmall(*testing.T, string, int64) bool { return false }
