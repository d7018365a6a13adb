package qmgr

import (
	"context"
	"io"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// Tests in this package cannot import the packages above it, so upper_init_test.go sets these.
var (
	AdminCommands []Component
	Execute       func(ctx context.Context, m *Manager, c *attr.Command, id auth.Identity) *attr.Reply
	ResetQStats   func(*Manager, *attr.Command, auth.Identity) *attr.Reply
	NewScript     func(*Manager, auth.Identity) mqsc.Executor
	Export        func(*Manager, io.Writer, ExportOptions) error
)

func (m *Manager) Execute(ctx context.Context, c *attr.Command, id auth.Identity) *attr.Reply {
	return Execute(ctx, m, c, id)
}

// storeKey is the key of a definition's record.
func storeKey(class Class, name string) []byte { return []byte(string(class) + "\x00" + name) }

// ExportOptions is the part of export.Options that the tests use.
type ExportOptions struct {
	All            bool
	Export, Format string
}

func (r *rig) export(o ExportOptions) string {
	r.t.Helper()
	var b strings.Builder
	if err := Export(r.m, &b, o); err != nil {
		r.t.Fatal(err)
	}
	return b.String()
}
