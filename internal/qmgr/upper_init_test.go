package qmgr_test

import (
	"context"
	"io"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/dlq"
	"github.com/qmgrd/qmgrd/internal/export"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

func init() {
	qmgr.AdminCommands = admin.Commands()
	qmgr.Export = func(m *qmgr.Manager, w io.Writer, o qmgr.ExportOptions) error {
		return export.Write(m, w, export.Options{All: o.All, Export: o.Export, Format: o.Format})
	}
	qmgr.HandleDeadLetters = func(ctx context.Context, m *qmgr.Manager, id auth.Identity, rules string, say func(string, ...any)) error {
		table, err := dlq.ParseTable(strings.NewReader(rules))
		if err != nil {
			return err
		}
		return dlq.Run(ctx, m, id, "", table, say)
	}
}
