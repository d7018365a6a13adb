package authtest

import (
	"testing"

	"github.com/qmgrd/qmgrd/mq"
)

func TestHistoryOfAQueueNeedsTheAuthorityToBrowseIt(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.MQSC(`DEFINE QLOCAL(ORDERS) DEFPSIST(YES) STREAMQ(PAYROLL) REPLACE
DEFINE QLOCAL(PAYROLL)
DEFINE TOPIC(T) TOPICSTR('salaries') DEFPSIST(YES)
DEFINE QALIAS(NEWS) TARGTYPE(TOPIC) TARGET(T) DEFPSIST(YES)
SET AUTHREC OBJTYPE(QMGR) GROUP('clerks') AUTHADD(CONNECT)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(ORDERS) GROUP('clerks') AUTHADD(BROWSE)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(PAYROLL) GROUP('clerks') AUTHADD(PUT,GET,INQ,DSP)`)
	r.addUser("clerk", "clerks")
	r.addUser("chief", "mqm")
	for _, queue := range []string{"ORDERS", "NEWS"} {
		r.PutMessage(queue, mq.NewText("secret"))
	}
	r.MQSC("ALTER QMGR CONNAUTH(FILE)")
	get := func(status int, user, query string) string {
		return r.send(status, r.browser(), r.request(user, "GET", "/qmgrd/history"+query, nil))
	}
	contains(t, get(200, "chief", ""), "ORDERS", "PAYROLL", "salaries")
	for _, query := range []string{"", "?queue=ORDERS", "?queue=*"} {
		answer := get(200, "clerk", query)
		contains(t, answer, "put on ORDERS", `"restricted":true`)
		lacks(t, answer, "PAYROLL", "salaries", "secret")
	}
	lacks(t, get(200, "clerk", "?topic=salaries")+get(200, "clerk", "?queue=PAY*"), `"op"`)
	contains(t, get(200, "clerk", "/depth?queue=ORDERS"), `"depth":1`)
	for _, query := range []string{"?queue=PAYROLL", "/depth?queue=PAYROLL", "/depth"} {
		get(403, "clerk", query)
	}
	get(400, "clerk", "/depth?queue=PAY*")
}

func TestChartHasOnlyTheQueuesThatTheUserMayDisplay(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.MQSC(`DEFINE QLOCAL(SHOWN) DEFPSIST(YES)
DEFINE QLOCAL(HIDDEN) DEFPSIST(YES)
SET AUTHREC OBJTYPE(QMGR) GROUP('viewers') AUTHADD(CONNECT,DSP)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(SHOWN) GROUP('viewers') AUTHADD(DSP)`)
	r.addUser("viewer", "viewers")
	for _, queue := range []string{"SHOWN", "HIDDEN"} {
		r.PutMessage(queue, mq.NewText("text"))
	}
	r.MQSC("ALTER QMGR CONNAUTH(FILE)")
	r.Restart() // a start takes a sample
	chart := func(queue string) string {
		return r.send(200, r.browser(), r.request("viewer", "GET", "/qmgrd/queues/history?name="+queue, nil))
	}
	contains(t, chart("SHOWN"), ",1]")
	lacks(t, chart("HIDDEN"), ",1]")
}
