package admin_test

import (
	"fmt"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

func TestStatusBuildsOnlyTheRowsThatItShows(t *testing.T) {
	m := qmgrtest.Start(t, qmgr.Options{User: "mqm"})
	rows := func(text string) (n int) {
		cmd, err := mqsc.ParseCommand(text)
		if err != nil {
			t.Fatal(err)
		}
		if reply := executor.For(m).Execute(t.Context(), cmd, auth.System("mqm")); reply.Rows != nil {
			for range reply.Rows {
				n++
			}
		}
		return n
	}
	connect := func(name, queue string) *qmgr.Conn {
		c, err := m.Connect(t.Context(), auth.System("mqm"), qmgr.ConnectOptions{ApplName: name})
		if err != nil {
			t.Fatal(err)
		}
		od := mqi.DefaultOD()
		od.ObjectName = queue
		if _, err := c.Open(t.Context(), &od, mqi.MQOO_OUTPUT); err != nil {
			t.Fatal(err)
		}
		return c
	}
	rows("DEFINE QLOCAL(ONE)")
	rows("DEFINE QLOCAL(MANY)")
	id := connect("one", "ONE").ID()
	const others = 500
	for range others {
		connect("other", "MANY")
	}
	for text, want := range map[string]int{
		fmt.Sprintf("DISPLAY CONN(%X)", id[16:]):            1,
		fmt.Sprintf("DISPLAY CONN(%X) TYPE(ALL)", id[16:]):  2,
		"DISPLAY CONN(*) TYPE(ALL) WHERE(APPLTAG EQ 'one')": 2,
		"DISPLAY QSTATUS(ONE) TYPE(HANDLE)":                 1,
	} {
		got := 0
		if allocations := testing.AllocsPerRun(3, func() { got = rows(text) }); got != want || allocations >= others {
			t.Errorf("%s: %d rows with %v allocations, want %d rows", text, got, allocations, want)
		}
	}
}
