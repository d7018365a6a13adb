package flow_test

import "testing"

func TestDeleteInTheInputAffectsOnlyItsOwnPath(t *testing.T) {
	const whole, rest = "<m><order>1</order><note>2</note></m>", "<m><note>2</note></m>"
	const nodes = "IN MQINPUT QNAME(F.IN) DOMAIN(XMLNSC); A MQOUTPUT QNAME(R.A); B MQOUTPUT QNAME(R.B); IN > C > A"
	const remove = "DELETE FIELD InputRoot.XMLNSC.m.order;"
	for name, c := range map[string]struct{ statements, mode string }{
		"a copy":             {remove + "SET OutputRoot = InputRoot;", "MSG"},
		"InputBody":          {"DELETE FIRSTCHILD OF InputBody.m; SET OutputRoot = InputRoot;", "MSG"},
		"the passed message": {remove, "LOCENV"},
	} {
		scenario(t, name, func(r *rig) {
			r.module("COMPUTE", "M", c.statements)
			r.flow("F", nodes, "C COMPUTE MODULE(M) CMPMODE("+c.mode+"); IN > B")
			r.put("F.IN", whole)
			r.want("R.A", rest)
			r.want("R.B", whole)
		})
	}
	scenario(t, "FAILURE gets the whole message", func(r *rig) {
		r.module("COMPUTE", "M", remove+"THROW USER EXCEPTION;")
		r.flow("F", nodes, "C COMPUTE MODULE(M); C.FAILURE > B")
		r.put("F.IN", whole)
		r.want("R.B", whole)
	})
}
