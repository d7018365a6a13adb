package qmgr

import (
	"context"
	"io"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// Tests in this package cannot import the packages above it, so upper_init_test.go sets these.
var (
	AdminCommands     []Command
	Export            func(*Manager, io.Writer, ExportOptions) error
	HandleDeadLetters func(ctx context.Context, m *Manager, id auth.Identity, rules string, say func(string, ...any)) error
)

// ExportOptions is the part of export.Options that the tests use.
type ExportOptions struct {
	All            bool
	Export, Format string
}
