package flow_test

import "testing"

func TestRangeOfATimeoutFromTheMessage(t *testing.T) {
	start := func(r *rig, seconds string) {
		r.flow("F", fanIn(0), fanOut(10), "CTL AGGRCTL AGGRNAME(T) TIMEOUT(10) TMOLOC('InputRoot.XMLNSC.t')")
		r.put("F.IN", "<t>"+seconds+"</t>")
	}
	for _, seconds := range []string{"0", "999999999"} {
		scenario(t, seconds+" outlasts the node's timeout", func(r *rig) {
			start(r, seconds)
			r.pass(60)
			r.mqsc("DISPLAY AGGRSTATUS(T)", "OPEN(1)")
			r.reply("ABC")
			r.want("O.OUT", "A=a B=b C=c")
		})
	}
	scenario(t, "a fraction of a second", func(r *rig) {
		start(r, "0.5")
		r.timesOutAfter(0.5)
	})
	for _, seconds := range []string{"-0.001", "1000000000", "NaN"} {
		scenario(t, seconds+" is refused", func(r *rig) {
			start(r, seconds)
			r.logged("it must be 0 to 999999999 seconds")
			r.want("R.A")
		})
	}
}
