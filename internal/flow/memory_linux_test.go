//go:build !race

package flow_test

import (
	"fmt"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestFlowsStayWithinTheMemoryLimit(t *testing.T) {
	testtier.Long(t)
	const cache = "DECLARE c SHARED ROW; CREATE LASTCHILD OF c NAME 'x' VALUE REPLICATE('y', %d); SET OutputRoot = InputRoot;"
	cases := []struct {
		name, statements   string
		size, count, fails int
	}{
		{"one large message", changeOneField, 39_000_000, 1, 1},
		{"an endless tree", "LOOP CREATE LASTCHILD OF OutputRoot.XMLNSC.a NAME 'x' VALUE REPLICATE('y', 1000); END LOOP;", 0, 1, 1},
		{"ten at once", changeOneField, 3_900_000, 10, 0},
		{"a large SHARED ROW", fmt.Sprintf(cache, 50_000_000), 0, 30, 30},
		{"a growing SHARED ROW", fmt.Sprintf(cache, 5_000_000), 0, 30, 24},
		{"an endless string", "DECLARE s CHAR ''; LOOP SET s = s || 'line of text'; END LOOP;", 0, 1, 1},
		{"ten large at once", changeOneField, 39_000_000, 10, 10},
	}
	for _, c := range cases[:testnet.Rounds(t, 2, len(cases))] {
		t.Run(c.name, func(t *testing.T) {
			s := server{testnet.Start(t, "QM1", testnet.Options{Process: true, Env: []string{"GOMEMLIMIT=256MiB"}}), t}
			s.allowLarge()
			s.putPersistent("F.IN", order(c.size), c.count)
			s.run(moduleScript("COMPUTE", "M", "IF InputRoot.MQMD.Persistence = 0 THEN SET OutputRoot = InputRoot; RETURN TRUE; END IF;"+c.statements) +
				flowScript("F", simple+"; ADDINST(9)"))
			s.awaitDepth("BO", c.fails)
			last := mq.NewText("<a/>")
			last.Persistence = mq.NonPersistent
			s.PutMessage("F.IN", last)
			s.awaitDepth("O.OUT", c.count-c.fails+1)
			peak := s.PeakMemory()
			if t.Logf("peak: %d MiB", peak); peak >= 400 {
				t.Error("the peak is not under 400 MiB")
			}
		})
	}
}
