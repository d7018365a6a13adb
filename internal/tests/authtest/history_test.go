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
	lacks(t, get(200, "clerk", "/depth?queue=ORDERS"), "tpcount")
	contains(t, get(200, "chief", "/depth?queue=ORDERS"), "tpcount")
	for _, query := range []string{"?queue=PAYROLL", "/depth?queue=PAYROLL", "/depth"} {
		get(403, "clerk", query)
	}
	get(400, "clerk", "/depth?queue=PAY*")
	r.MQSC("DEFINE TOPIC(OTHER) TOPICSTR('other')\nSET AUTHREC OBJTYPE(TOPIC) PROFILE(OTHER) GROUP('clerks') AUTHADD(SUB)")
	lacks(t, get(200, "clerk", "?topic=salaries"), `"op"`)
	for _, object := range []string{"T", "SYSTEM.BASE.TOPIC"} {
		r.MQSC("SET AUTHREC OBJTYPE(TOPIC) PROFILE(%s) GROUP('clerks') AUTHADD(SUB)", object)
		contains(t, get(200, "clerk", "?topic=salaries"), "published")
		r.MQSC("DELETE AUTHREC OBJTYPE(TOPIC) PROFILE(%s) GROUP('clerks')", object)
	}
}

func TestChartNeedsTheAuthorityToBrowseItsQueues(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.MQSC(`DEFINE QLOCAL(SHOWN) DEFPSIST(YES)
DEFINE QLOCAL(HIDDEN) DEFPSIST(YES)
SET AUTHREC OBJTYPE(QMGR) GROUP('viewers') AUTHADD(CONNECT,DSP)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(SHOWN) GROUP('viewers') AUTHADD(DSP,BROWSE)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(HIDDEN) GROUP('viewers') AUTHADD(DSP)`)
	r.addUser("viewer", "viewers")
	for _, queue := range []string{"SHOWN", "HIDDEN"} {
		r.PutMessage(queue, mq.NewText("text"))
	}
	r.MQSC("ALTER QMGR CONNAUTH(FILE)")
	r.Restart() // a start takes a sample
	get := func(path string) string {
		return r.send(200, r.browser(), r.request("viewer", "GET", "/qmgrd/queues"+path, nil))
	}
	for _, query := range []string{"name=SHOWN", "match=SHO"} {
		contains(t, get("/history?"+query), ",1]")
		lacks(t, get("/history?"+query), "restricted")
	}
	for _, query := range []string{"name=HIDDEN", "match=HID", ""} {
		contains(t, get("/history?"+query), `"depth":[]`, `"restricted":true`)
	}
	contains(t, get("?name=HIDDEN"), `"depth":1`)
}

func TestHistorySaysThatWorkIsOpenOnTheQueuesThatTheUserMayBrowse(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.MQSC(`DEFINE QLOCAL(SHOWN) DEFPSIST(YES)
DEFINE QLOCAL(HIDDEN) DEFPSIST(YES)
SET AUTHREC OBJTYPE(QMGR) GROUP('clerks') AUTHADD(CONNECT,INQ)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(SHOWN) GROUP('clerks') AUTHADD(PUT,BROWSE)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(HIDDEN) GROUP('clerks') AUTHADD(PUT)`)
	r.addUser("clerk", "clerks")
	r.MQSC("ALTER QMGR CONNAUTH(FILE)\nREFRESH SECURITY")
	c, err := r.connect(as("clerk"))
	check(t, err)
	defer c.Close()
	for _, queue := range []string{"SHOWN", "HIDDEN"} {
		check(t, c.Put1(t.Context(), queue, mq.NewText("text"), mq.PutOptions{Syncpoint: true}))
	}
	answer := func() string { return r.send(200, r.browser(), r.request("clerk", "GET", "/qmgrd/history", nil)) }
	contains(t, answer(), "Not committed yet: 1 put or get on SHOWN.")
	check(t, c.Commit(t.Context()))
	contains(t, answer(), "put on SHOWN")
	lacks(t, answer(), "Not committed yet")
}

func TestCreatorOfADynamicQueueDoesNotSeeAnEarlierQueueOfThatName(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.MQSC(`DEFINE QMODEL(MODEL.TEMPDYN) DEFTYPE(TEMPDYN)
DEFINE QMODEL(MODEL.PERMDYN) DEFTYPE(PERMDYN)
DEFINE QLOCAL(TEMPDYN) DEFPSIST(YES)
DEFINE QLOCAL(PERMDYN) DEFPSIST(YES)
SET AUTHREC OBJTYPE(QMGR) GROUP('clerks') AUTHADD(CONNECT,INQ)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(MODEL.*) GROUP('clerks') AUTHADD(BROWSE,GET,DSP)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(ORDERS) PRINCIPAL('clerk') AUTHADD(BROWSE)`)
	r.addUser("clerk", "clerks")
	r.addUser("chief", "mqm")
	queues := []string{"TEMPDYN", "PERMDYN"}
	for _, queue := range queues {
		r.PutMessage(queue, mq.NewText("secret"))
		r.MQSC("DELETE QLOCAL(%s) PURGE", queue)
	}
	r.MQSC("ALTER QMGR CONNAUTH(FILE)\nREFRESH SECURITY")
	c, err := r.connect(as("clerk"))
	check(t, err)
	defer c.Close()
	get := func(status int, user, query string) string {
		return r.send(status, r.browser(), r.request(user, "GET", "/qmgrd/history"+query, nil))
	}
	hidden := func(queue string) {
		contains(t, get(200, "chief", "?queue="+queue), "put on "+queue)
		lacks(t, get(200, "clerk", "")+get(200, "clerk", "?queue=*"), queue)
		get(403, "clerk", "?queue="+queue)
		get(403, "clerk", "/depth?queue="+queue)
	}
	var created *mq.Queue
	for _, queue := range queues {
		created, err = c.OpenWith(t.Context(), "MODEL."+queue, mq.InputExclusive, mq.OpenOptions{DynamicName: queue})
		check(t, err)
		check(t, c.Put1(t.Context(), queue, mq.NewText("own"), mq.PutOptions{})) // only as its creator
		hidden(queue)
	}
	check(t, created.Close(t.Context()))
	r.MQSC("DELETE QLOCAL(PERMDYN) PURGE AUTHREC(NO)")
	hidden("PERMDYN")

	r.MQSC("SET AUTHREC OBJTYPE(QUEUE) PROFILE(PERMDYN) GROUP('clerks') AUTHADD(BROWSE)")
	contains(t, get(200, "clerk", "?queue=PERMDYN"), "put on PERMDYN")
	get(200, "clerk", "?queue=ORDERS")
}
