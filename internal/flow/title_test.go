package flow_test

import (
	"strings"
	"testing"
)

func TestShortenedNamesAreShownWithTheirDescriptions(t *testing.T) {
	const flow, node = "'P.com.example.payments.retail.cards.ada_3316f34e'", "'Outer_subflow.Middle_subflow.Inner_subf_0123abcd'"
	scenario(t, "in status, errors and findings", func(r *rig) {
		r.module("COMPUTE", "M", "THROW USER EXCEPTION;")
		r.flow(flow, "DESCR('east.Refund'); IN MQINPUT QNAME(F.IN) DESCR('plain')", node+" COMPUTE MODULE(M) DESCR('Inner.Check')",
			"T TRACE; IN > T")
		r.mqsc("STOP FLOW(" + flow + ")\nDEFINE FWIRE(" + flow + ") FROM(IN) FTERM(OUT) TO(" + node + ") TTERM(IN)\nSTART FLOW(" + flow + ")")
		r.put("F.IN", "m")
		r.mqsc("DISPLAY FLSTATUS(*)", "DESCR(east.Refund)")
		r.mqsc("DISPLAY FLSTATUS(*) LASTERR", "_0123abcd (Inner.Check): ")
		r.logged("_3316f34e (east.Refund) node Outer")
		nodes := r.mqsc("DISPLAY FLSTATUS(*) TYPE(NODE)", "DESCR(Inner.Check)")
		r.equal("an ordinary node is described", strings.Contains(nodes, "plain"), false)
		r.mqsc("DISPLAY FLSTATUS(*) TYPE(NODE) DESCR", "DESCR(plain)")

		r.mqsc("STOP FLOW(" + flow + ")")
		r.put("F.IN", "m")
		r.pass(120)
		r.contains(r.findings(), "east.Refund: use START FLOW")
	})
}
