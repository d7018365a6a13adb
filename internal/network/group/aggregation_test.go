package group_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

const undecided = "awaits the decision of the queue-sharing group"

func (m *member) answer(request mq.ID) {
	reply := persistent("booked")
	reply.CorrelID = request
	m.PutMessage("OWN", reply)
}

// Other members see a request once the group has committed it, which is before its own member has stored the aggregation.
func TestReplyWaitsForItsFanOutToCompleteLocally(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for _, tt := range []struct {
		mode    string
		restart bool
	}{{"TRANMODE(YES)", false}, {"TRANMODE(NO)", false}, {"BROWSE(YES)", false}, {"TRANMODE(YES)", true}} {
		t.Run(fmt.Sprintf("%+v", tt), func(t *testing.T) {
			t.Parallel()
			a, b := startPair(t, node.Config{})
			a.share("REQUESTS", "")
			b.WaitFor("DISPLAY QLOCAL(REQUESTS) QSGDISP(SHARED)", "QUEUE(REQUESTS)")
			a.MQSC("DEFINE QLOCAL(IN)\nDEFINE QLOCAL(OWN)")
			a.MQSC(strings.Replace(aggregationFlow, "QNAME(%[1]s)", "QNAME(%[1]s) %[2]s", 1), "OWN", tt.mode)
			held, release := context.WithCancel(t.Context())
			defer release()
			a.faults.once("/decision/", func(tx *txn) (*clientv3.TxnResponse, error) {
				response, err := tx.apply()
				if tt.restart {
					a.cutOff()
					return nil, errInjected
				}
				<-held.Done()
				return response, err
			})
			a.Put("IN", "booking")
			request := b.Get("REQUESTS")
			if tt.restart {
				a.WaitLog("2549")
				a.Restart()
			}
			a.answer(request.MsgID)
			a.WaitLog(undecided)
			release()
			a.reconnect()
			a.WaitFor("DISPLAY AGGRSTATUS(A) ALL", "COMPLETED(1)", "OPEN(0)")
		})
	}
}

// The last reply puts the result on a shared queue, and the member loses the group during that commit, until after the deadline.
func TestAggregationEndsOnceAfterAnUnknownOutcome(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const timeout = 10 // seconds
	for _, tt := range []struct{ committed, restart bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		t.Run(fmt.Sprintf("%+v", tt), func(t *testing.T) {
			t.Parallel()
			a := startGroup(t, 1, node.Config{}, testnet.Options{})[0]
			a.share("RESULTS", "")
			a.MQSC("DEFINE QLOCAL(IN)\nDEFINE QLOCAL(OWN) BOTHRESH(5)\nDEFINE QLOCAL(REQUESTS)")
			a.MQSC(strings.NewReplacer("TIMEOUT(600)", fmt.Sprintf("TIMEOUT(%d)", timeout), "START FLOW(F)", `DEFINE ESQL(BUILD) SOURCE('CREATE COMPUTE MODULE Build +
  CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN +
    SET OutputRoot.Properties = InputRoot.Properties; +
    SET OutputRoot.BLOB.BLOB = InputRoot.ComIbmAggregateReplyBody.Leg.BLOB.BLOB; +
    RETURN TRUE; +
  END; END MODULE;')
DEFINE FNODE(BUILD) FLOW(F) NTYPE(COMPUTE) MODULE('Build')
DEFINE FNODE(RESULT) FLOW(F) NTYPE(MQOUTPUT) QNAME(RESULTS)
DEFINE FWIRE(F) FROM(COLLECT) TO(BUILD)
DEFINE FWIRE(F) FROM(BUILD) TO(RESULT)
START FLOW(F)`).Replace(aggregationFlow), "OWN")
			a.faults.once("/decision/", func(tx *txn) (*clientv3.TxnResponse, error) {
				if tt.committed {
					if _, err := tx.apply(); err != nil {
						t.Error(err)
					}
				}
				a.cutOff()
				return nil, errInjected
			})
			a.Put("IN", "booking")
			a.answer(a.Get("REQUESTS").MsgID)
			a.WaitLog("2549")
			a.WaitLog(undecided) // the deadline has passed
			if tt.restart {
				a.Restart()
				a.WaitFor("DISPLAY FLSTATUS(F)", "RUNNING")
			} else {
				a.WaitFor("RESOLVE AGGR(*) AGGRNAME(A) ACTION(TIMEOUT)", "FORCED(0)", "FAILED(1)")
			}
			a.reconnect()
			a.WaitFor("DISPLAY QLOCAL(RESULTS) QSGDISP(SHARED) CURDEPTH", "CURDEPTH(1)")
			a.WaitFor("DISPLAY AGGRSTATUS(A) ALL", "OPEN(0)", "TIMEDOUT(0)")
			wantTexts(t, a.Drain("RESULTS"), "booked")
		})
	}
}
