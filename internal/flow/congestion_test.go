package flow_test

import (
	"slices"
	"strconv"
	"testing"
)

// backlog puts numbered messages on F.IN, and returns their bodies.
func (r *rig) backlog(n int) (bodies []string) {
	for i := range n {
		bodies = append(bodies, strconv.Itoa(1000+i))
		r.send("F.IN", bodies[i])
	}
	return bodies
}

// consumeSlowly empties O.OUT every two seconds, until it has n messages or two minutes pass without one.
func (r *rig) consumeSlowly(n int) (bodies []string) {
	for idle := 0; len(bodies) < n && idle < 60; idle++ {
		r.pass(2)
		for _, m := range r.drain("O.OUT") {
			bodies, idle = append(bodies, m.body), 0
		}
	}
	return bodies
}

func TestFullOutputQueue(t *testing.T) {
	t.Parallel()
	const input, small = "IN MQINPUT QNAME(F.IN)", "ALTER QLOCAL(O.OUT) MAXDEPTH(4)"
	const output = "; OUT MQOUTPUT QNAME(O.OUT); IN > OUT"
	const twice = output + "; AGAIN MQOUTPUT QNAME(O.OUT); OUT > AGAIN"
	for name, c := range map[string]struct {
		items   string
		copies  int
		ordered bool
	}{
		"one thread":           {input + output, 1, true},
		"eight threads":        {"ADDINST(7); " + input + output, 1, false},
		"two puts in each":     {"ADDINST(7); " + input + twice, 2, false},
		"ordered by user":      {"ADDINST(7); " + input + " ORDMODE(USERID)" + twice, 2, true},
		"no unit of work":      {input + " TRANMODE(NO)" + output, 1, true},
		"a FAILURE terminal":   {input + output + "; FAILED MQOUTPUT QNAME(BO); OUT.FAILURE > FAILED", 1, true},
		"a subscriber's queue": {input + "; OUT PUBLISH TOPIC('news'); IN > OUT", 1, true},
		"a streaming queue":    {input + "; OUT MQOUTPUT QNAME(HELD); IN > OUT", 1, true},
	} {
		scenario(t, "is waited for while it drains: "+name, func(r *rig) {
			r.mqsc(small + "; DEFINE SUB(S) TOPICSTR('news') DEST(O.OUT) PSPROP(NONE); ALTER QLOCAL(HELD) STREAMQ(O.OUT) STRMQOS(MUSTDUP)")
			want := slices.Sorted(slices.Values(slices.Repeat(r.backlog(40), c.copies)))
			r.flow("F", c.items)
			got := r.consumeSlowly(len(want))
			if !c.ordered {
				slices.Sort(got)
			}
			r.equal("delivered", got, want)
			r.equal("set aside", r.depth("BO")+r.depth("DLQ"), 0)
		})
	}
	scenario(t, "that stops draining is waited for once", func(r *rig) {
		r.mqsc(small)
		r.backlog(40)
		r.flow("F", input+output)
		r.pass(9)
		r.equal("set aside early", r.depth("BO"), 0)
		r.pass(2)
		r.equal("set aside", r.depth("BO"), 36)
	})
	for name, puts := range map[string]string{
		"queue":      twice,
		"subscriber": "; OUT PUBLISH TOPIC('news'); AGAIN PUBLISH TOPIC('news'); IN > OUT; OUT > AGAIN",
	} {
		scenario(t, "with space for half a unit of work is waited for once: "+name, func(r *rig) {
			r.mqsc("ALTER QLOCAL(O.OUT) MAXDEPTH(3); DEFINE SUB(S) TOPICSTR('news') DEST(O.OUT) PSPROP(NONE)")
			r.backlog(10)
			r.flow("F", input+puts)
			r.pass(9)
			r.equal("waiting", r.depth("BO")+r.depth("DLQ"), 0)
			r.pass(3)
			r.equal("left on the input queue", r.depth("F.IN"), 0)
		})
	}
	for name, depth := range map[string]string{"of size zero": "0", "too small for one unit of work": "1"} {
		scenario(t, name+" is not waited for", func(r *rig) {
			r.mqsc("ALTER QLOCAL(O.OUT) MAXDEPTH(" + depth + ")")
			r.backlog(5)
			r.flow("F", input+twice)
			r.equal("set aside", r.depth("BO"), 5)
		})
	}
	scenario(t, "does not delay a stop", func(r *rig) {
		r.mqsc(small)
		r.backlog(5)
		r.flow("F", input+output)
		r.mqsc("STOP FLOW(F)")
		r.equal("backout count", r.want("F.IN", "1004")[0].BackoutCount, 0)
	})
}
