package flow_test

import (
	"fmt"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestStartListsEveryFinding(t *testing.T) {
	faults := []struct {
		items, text string
		fatal       bool
	}{
		{"A PASSTHRU; N%d.TRUE > A", "no output terminal TRUE", true},
		{"B PASSTHRU; N%d > B.CONTROL", "no input terminal CONTROL", true},
		{"C PASSTHRU; N%d > C > C", "cycle", true},
		{"D COMPUTE MODULE(ABSENT); N%d > D", "node D: ", true},
		{"E COMPUTE MODULE(RECORD); N%d > E", "the DFDL domain is not supported", true},
		{"G MQINPUT QNAME(NOWHERE); G > N%d", "NOWHERE is not defined", true},
		{"H MQINPUT QNAME(HELD); H.CATCH > N%d", "from HELD would reach no node", true},
		{"I AGGREPLY AGGRNAME(T) TRANMODE(NO); N%d > I", "differs from", false},
	}
	rounds, random := testnet.Rounds(t, 40, 1000), testnet.Rand(t)
	scenario(t, "of random flows", func(r *rig) {
		r.module("COMPUTE", "RECORD", "SET OutputRoot.DFDL.a = 1;")
		for range rounds {
			items, size, fatal := "N0 MQINPUT QNAME(F.IN); END TRACE; N0 > END", 1+random.IntN(5), false
			for i := 1; i <= size; i++ {
				items += fmt.Sprintf("; N%d PASSTHRU; N%d > N%[1]d", i, random.IntN(i))
			}
			var wanted []string
			for _, i := range random.Perm(len(faults))[:1+random.IntN(3)] {
				items += ";" + fmt.Sprintf(faults[i].items, 1+random.IntN(size))
				wanted, fatal = append(wanted, faults[i].text), fatal || faults[i].fatal
			}
			out, started := r.try(flowScript("F", items))
			r.contains(out, wanted...)
			r.equal("started", started, !fatal)
		}
	})
}
