package admin_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

func openWith(t *testing.T, o qmgr.Options) (*qmgr.Manager, error) {
	t.Helper()
	m, err := qmgrtest.Open(o)
	if err == nil {
		t.Cleanup(func() { _ = m.Stop(context.Background(), store.Immediate) })
	}
	return m, err
}

func execute(t *testing.T, m *qmgr.Manager, isAdmin bool, text string, want mqi.RC) *attr.Reply {
	t.Helper()
	c, err := mqsc.ParseCommand(text)
	if err != nil {
		t.Fatal(err)
	}
	r := executor.For(m).Execute(t.Context(), c, auth.Identity{User: "app", Admin: isAdmin})
	if mqi.RC(r.RC) != want {
		t.Fatalf("%s: reason %d, want %d", text, r.RC, want)
	}
	return r
}

func TestAnotherPackageAddsACommandAndStatus(t *testing.T) {
	var rows []map[string]string
	start := executor.Command{Verb: "START", Object: "CHANNEL", Types: []string{"RCVR"}, Run: func(r *executor.Request) *attr.Reply {
		rows = append(rows, map[string]string{"CHANNEL": r.Command().Name, "STATUS": "RUNNING"})
		return r.Success(r.Command().Name)
	}}
	status := admin.Provider{Object: "CHSTATUS", Rows: func(*executor.Request) []map[string]string { return rows }}
	m, err := openWith(t, qmgr.Options{Components: executor.With(append(admin.Commands(status), start))})
	if err != nil {
		t.Fatal(err)
	}
	execute(t, m, false, "START CHANNEL(SYSTEM.DEF.RECEIVER)", mqi.MQRC_NOT_AUTHORIZED)
	execute(t, m, true, "START CHANNEL(SYSTEM.DEF.SVRCONN)", 0)
	execute(t, m, true, "DISPLAY CHSTATUS(*)", mqi.MQRCCF_CHL_STATUS_NOT_FOUND)
	execute(t, m, true, "START CHANNEL(SYSTEM.DEF.RECEIVER)", 0)
	execute(t, m, true, "STOP CHANNEL(SYSTEM.DEF.SVRCONN)", 0)
	for text, want := range map[string]int{"DISPLAY CHSTATUS(*)": 2, "DISPLAY CHSTATUS(*) WHERE(STATUS EQ RUNNING)": 1} {
		if got := slices.Collect(execute(t, m, true, text, 0).Rows); len(got) != want {
			t.Errorf("%s: %v, want %d rows", text, got, want)
		}
	}
}

func TestDuplicateHandlersAreRefused(t *testing.T) {
	registry := executor.Registry{Commands: append(admin.Commands(), executor.Command{Verb: "DISPLAY", Object: "CONN"})}
	err := registry.Start(t.Context(), nil)
	if err == nil || !strings.Contains(err.Error(), "DISPLAY CONN") {
		t.Fatalf("got %v", err)
	}
}

func TestHooksValidateAndFollowChanges(t *testing.T) {
	var seen []string
	check := executor.Check{Class: qmgr.ClassNamelist,
		Validate: func(_ *executor.Request, old, next *qmgr.Def) *attr.Reply {
			if next == nil && old.Get("DESCR") == "BUSY" {
				return command.Failed(mqi.MQRC_OBJECT_IN_USE, command.MsgInUse, old.Name, "The hook needs it.")
			}
			return nil
		}}
	hook := qmgr.ObjectHook{Class: qmgr.ClassNamelist,
		Changed: func(old, next *qmgr.Def) { seen = append(seen, fmt.Sprint(old != nil, next != nil)) }}
	m, err := openWith(t, qmgr.Options{Hooks: []qmgr.ObjectHook{hook}, Components: []qmgr.Component{&executor.Registry{Checks: []executor.Check{check}}}})
	if err != nil {
		t.Fatal(err)
	}
	execute(t, m, true, "DEFINE NAMELIST(N) DESCR(BUSY)", 0)
	execute(t, m, true, "DELETE NAMELIST(N)", mqi.MQRC_OBJECT_IN_USE)
	execute(t, m, true, "ALTER NAMELIST(N) DESCR(IDLE)", 0)
	execute(t, m, true, "DELETE NAMELIST(N)", 0)
	if want := []string{"false true", "true true", "true false"}; !slices.Equal(seen, want) {
		t.Errorf("changes %q, want %q", seen, want)
	}
}
