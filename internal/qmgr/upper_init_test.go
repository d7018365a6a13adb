package qmgr_test

import (
	"context"
	"io"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/admin/export"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

func init() {
	qmgr.AdminCommands = executor.With(admin.Commands())
	qmgr.Execute = func(ctx context.Context, m *qmgr.Manager, c *attr.Command, id auth.Identity) *attr.Reply {
		return executor.For(m).Execute(ctx, c, id)
	}
	qmgr.ResetQStats = func(m *qmgr.Manager, c *attr.Command, id auth.Identity) *attr.Reply {
		return executor.For(m).ResetQStats(context.Background(), c, id)
	}
	qmgr.NewScript = func(m *qmgr.Manager, id auth.Identity) mqsc.Executor { return executor.For(m).NewScript(id) }
	qmgr.Export = func(m *qmgr.Manager, w io.Writer, o qmgr.ExportOptions) error {
		return export.Write(context.Background(), m, w, export.Options{All: o.All, Export: o.Export, Format: o.Format})
	}
}
