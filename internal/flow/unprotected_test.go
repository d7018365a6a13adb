package flow_test

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/dlq"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

func TestCleanStopKeepsHighMessagesOfAWaitingFlow(t *testing.T) {
	t.Parallel()
	const (
		input    = "ADDINST(7); IN MQINPUT QNAME(F.IN) TRANMODE(AUTO); OUT MQOUTPUT QNAME(O.OUT)"
		direct   = input + "; IN > OUT"
		copying  = input + "; COPY MQOUTPUT QNAME(R.A); IN > COPY > OUT"
		getting  = input + "; GET MQGET QNAME(HELD) TRANMODE(AUTO); IN > GET > OUT"
		noBackup = "; ALTER QMGR DEADQ(' '); ALTER QLOCAL(BO) PUT(DISABLED)"
	)
	for name, c := range map[string]struct {
		items, beforeStop       string
		waiting, setAside, held int
	}{
		"unprocessed":                       {direct, "", 45, 0, 50},
		"unprocessed, on a closed queue":    {direct, "; ALTER QLOCAL(F.IN) PUT(DISABLED)" + noBackup, 45, 0, 50},
		"partly processed":                  {copying, "", 37, 8, 50},
		"partly processed, without BOQNAME": {copying, noBackup, 45, 0, 50},
		"with a NORMAL backout queue":       {getting, "; ALTER QLOCAL(BO) NPMCLASS(NORMAL)", 45, 0, 45},
		"of an MQGET node":                  {getting, "", 37, 16, 37},
		"of an MQGET node, without BOQNAME": {getting, noBackup, 45, 0, 45},
	} {
		scenario(t, name, func(r *rig) {
			r.useDisk()
			r.makeHigh("F.IN", "O.OUT", "BO", "HELD")
			r.mqsc("ALTER QLOCAL(O.OUT) MAXDEPTH(5)")
			for i := range 50 {
				r.send("F.IN", strconv.Itoa(i), nonpersistent)
				r.send("HELD", strconv.Itoa(i), nonpersistent)
			}
			r.flow("F", c.items)
			r.pass(2)
			r.mqsc("ALTER QLOCAL(F.IN) GET(DISABLED)" + c.beforeStop)
			r.restart()
			r.equal("delivered", r.depth("O.OUT"), 5)
			r.equal("on the input queue", r.depth("F.IN"), c.waiting)
			r.equal("on the backout queue", r.depth("BO"), c.setAside)
			r.equal("on the queue of the MQGET node", r.depth("HELD"), c.held)
		})
	}
}

func TestCleanStopKeepsTheHighRepliesOfAWaitingFanIn(t *testing.T) {
	scenario(t, "on the backout queue of their input queue", func(r *rig) {
		r.useDisk()
		r.makeHigh("F.REPLY", "BO")
		r.mqsc("ALTER QLOCAL(O.OUT) MAXDEPTH(1)")
		r.put("O.OUT", "in the way")
		r.flow("FI", strings.Replace(fanIn(0), "QNAME(F.REPLY)", "QNAME(F.REPLY) TRANMODE(AUTO)", 1))
		r.flow("FO", fanOut(600))
		r.put("F.IN", "<Order/>")
		r.reply("ABC", nonpersistent)
		r.restart()
		r.equal("replies", r.depth("BO"), 3)
	})
}

func TestWaitThatEndsDuringAStopLosesNothing(t *testing.T) {
	scenario(t, "STOP FLOW", func(r *rig) {
		r.makeHigh("F.IN")
		r.mqsc("ALTER QLOCAL(O.OUT) MAXDEPTH(1)")
		r.flow("F", "IN MQINPUT QNAME(F.IN) TRANMODE(AUTO); OUT MQOUTPUT QNAME(O.OUT); IN > OUT")
		for _, body := range []string{"1", "2", "3"} {
			r.put("F.IN", body, nonpersistent)
		}
		r.pass(8)
		r.mqsc("STOP FLOW(F)")
		r.pass(5)
		r.want("F.IN", "2", "3")
	})
}

func TestHighMessagesStayNontransactional(t *testing.T) {
	scenario(t, "a failure is not retried", func(r *rig) {
		r.makeHigh("F.IN")
		r.mqsc("ALTER QLOCAL(O.OUT) PUT(DISABLED)")
		r.flow("F", "IN MQINPUT QNAME(F.IN) TRANMODE(AUTO); COPY MQOUTPUT QNAME(R.A); OUT MQOUTPUT QNAME(O.OUT); IN > COPY > OUT")
		r.put("F.IN", "once", nonpersistent)
		r.mqsc("STOP FLOW(F)")
		r.want("R.A", "once")
		r.equal("kept", r.depth("F.IN")+r.depth("BO"), 0)
	})
}

func TestStopConnRepeatsNoOutputOfAHighMessage(t *testing.T) {
	scenario(t, "the message is set aside", func(r *rig) {
		r.flow("F", "IN MQINPUT QNAME(F.IN) TRANMODE(AUTO); COPY MQOUTPUT QNAME(R.A); G "+gate+"; IN > COPY > G")
		r.put("GATE", "open")
		r.put("F.IN", "before the ALTER", nonpersistent)
		r.makeHigh("F.IN")
		r.put("F.IN", "once", nonpersistent)
		reader := r.mqsc("DISPLAY CONN(*) TYPE(HANDLE) WHERE(OBJNAME EQ GATE)")
		r.mqsc("STOP" + regexp.MustCompile(` CONN\(\w+\)`).FindString(reader))
		r.pass(10)
		r.want("R.A", "before the ALTER", "once")
		r.want("BO", "once")
		r.want("F.IN")
	})
}

func TestDeadLetterOfAStoredReplyNamesItsInputQueue(t *testing.T) {
	scenario(t, "after a failing timeout", func(r *rig) {
		r.pair(30, 0, "BOOM THROW; TMOQ > BOOM")
		r.start()
		r.reply("A")
		r.pass(200)
		h, err := r.conn.Open(r.Context(), mover.Destination{Queue: "DLQ"}.Descriptor(),
			mqi.MQOO_INPUT_SHARED|mqi.MQOO_BROWSE|mqi.MQOO_SAVE_ALL_CONTEXT)
		r.check(err)
		_, err = mover.Get(r.Context(), r.conn, h, mover.Request{Options: mqi.MQGMO_BROWSE_NEXT})
		r.check(err)
		r.check(dlq.Retry(r.Context(), r.conn, h))
		r.pass(0)
		r.want("O.UNK", replyBody("A"))
		r.finished()
	})
}

func (r *rig) makeHigh(queues ...string) {
	for _, queue := range queues {
		r.mqsc("ALTER QLOCAL(" + queue + ") NPMCLASS(HIGH)")
	}
}
