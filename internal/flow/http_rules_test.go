package flow_test

import (
	"fmt"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/dlq"
	"github.com/qmgrd/qmgrd/internal/admin/move"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// arrives tells the client that the request has reached the service.
func (c webCall) arrives() {
	httptrace.ContextClientTrace(c.Context()).GotConn(httptrace.GotConnInfo{})
}

// hangs makes the service take every request, and answer none.
func (w *web) hangs() {
	w.answers(func(c webCall) (*http.Response, error) {
		c.arrives()
		return c.echoAfter(1e6)
	})
}

// putTwin puts a persistent message with the same descriptor as all its twins.
func (r *rig) putTwin(queue, body string) {
	r.Helper()
	md := mqi.DefaultMD()
	md.MsgID, md.Persistence, md.Format, md.PutDate, md.PutTime = mqi.ID{7}, mqi.MQPER_PERSISTENT, mqi.MQFMT_STRING, "20260101", "12000000"
	r.check(mover.Put1(r.Context(), r.conn, mover.Destination{Queue: queue}, md, []byte(body), mover.PutOptions{NoSyncpoint: true}))
	synctest.Wait()
}

func (r *rig) operator() *qmgr.Conn {
	conn, err := r.qm.Connect(r.Context(), r.user, qmgr.ConnectOptions{Caller: qmgr.CallerRequest})
	r.check(err)
	conn.ActAsOperator(history.Move)
	return conn
}

// browseWith visits the messages that a queue has now, with the cursor on each.
func (r *rig) browseWith(conn *qmgr.Conn, queue string, visit func(qmgr.Handle, *mover.Message)) {
	h, err := conn.Open(r.Context(), mover.Destination{Queue: queue}.Descriptor(), move.OpenOptions)
	r.check(err)
	for range r.depth(queue) {
		m, err := mover.Get(r.Context(), conn, h, mover.Request{Options: mqi.MQGMO_BROWSE_NEXT})
		r.check(err)
		visit(h, m)
	}
	r.check(conn.Close(r.Context(), h, 0))
}

func (r *rig) eachMessage(queue string, visit func(body string)) {
	r.browseWith(r.conn, queue, func(_ qmgr.Handle, m *mover.Message) { visit(string(m.Data)) })
}

// retryDeadLetters returns how many it has delivered. selected says that the operator has named them.
func (r *rig) retryDeadLetters(selected bool) (delivered int) {
	defer synctest.Wait()
	conn := r.operator()
	defer conn.Break()
	retrier := dlq.Retrier{Conn: conn, Batch: conn.NewBatch(), Refused: selected}
	r.browseWith(conn, "DLQ", func(h qmgr.Handle, m *mover.Message) {
		retrier.Source = h
		if retrier.One(r.Context(), m) == nil {
			delivered++
		} else {
			r.check(conn.Withdraw(r.Context()))
		}
		r.check(retrier.Batch.Commit())
	})
	return delivered
}

func (r *rig) moveAll(from, to string) {
	defer synctest.Wait()
	conn := r.operator()
	defer conn.Break()
	_, err := move.All(r.Context(), r.qm, conn, from, to, r.depth(from))
	r.check(err)
}

// deadRequests drains the dead-letter queue, which must hold a number of HTTP requests with one reason.
func (r *rig) deadRequests(reason int32, n int) []msg {
	r.Helper()
	letters := r.drain("DLQ")
	r.equal("dead letters", len(letters), n)
	for _, m := range letters {
		_, header, _, err := xmitq.Exhume(&m.MD, []byte(m.body))
		r.check(err)
		r.equal("dead-letter header", []any{header.Reason, header.DestQName}, []any{reason, requestQueue})
	}
	return letters
}

// keysOf numbers the keys of the next n calls in order of appearance.
func (r *rig) keysOf(n int) (numbers []int) {
	r.Helper()
	var keys []string
	for _, c := range r.called(n) {
		if !slices.Contains(keys, c.key()) {
			keys = append(keys, c.key())
		}
		numbers = append(numbers, 1+slices.Index(keys, c.key()))
	}
	return numbers
}

// loneLeg has a leg outside any aggregation.
func loneLeg(attributes string) string {
	return "IN MQINPUT QNAME(F.IN); IN > CALL; CALL HTTPREQ URL('https://a.example/pay') REPLYQ(HELD) TIMEOUT(20) " + attributes
}

func TestTheKeyOfACall(t *testing.T) {
	t.Parallel()
	const stamp = "SET OutputRoot = InputRoot; SET OutputRoot.JSON.Data.token = UUIDASCHAR;"
	scenario(t, "differs for messages with equal descriptors", func(r *rig) {
		r.flow("F", webStep)
		r.flow("SPLIT", "IN MQINPUT QNAME(R.A); P PUBLISH TOPIC('t'); IN > P")
		r.mqsc("DEFINE SUB(S) TOPICSTR('t') DEST(F.IN)")
		for _, queue := range []string{"F.IN", "F.IN", "R.A", "R.A"} {
			r.putTwin(queue, "{}")
		}
		r.equal("keys", r.keysOf(4), []int{1, 2, 3, 4})
	})
	for name, c := range map[string]struct {
		setup, items string
		retry        func(*rig)
		calls        int
	}{
		"the backout queue":     {"", "", func(r *rig) { r.moveAll("BO", "F.IN") }, 4},
		"the dead-letter queue": {"ALTER QLOCAL(F.IN) BOQNAME(' ')", "", func(r *rig) { r.retryDeadLetters(false) }, 4},
		"an error queue":        {"", "E MQOUTPUT QNAME(HELD); IN.CATCH > E", func(r *rig) { r.moveAll("HELD", "F.IN") }, 2},
	} {
		scenario(t, "stays for a new body, after a restart and a retry from "+name, func(r *rig) {
			r.module("COMPUTE", "Stamp", stamp)
			r.mqsc("ALTER QLOCAL(O.OUT) PUT(DISABLED)\n" + c.setup)
			r.flow("F", webStep, "PRE COMPUTE MODULE(Stamp)", c.items)
			r.put("F.IN", "{}")
			r.pass(600)
			r.restart()
			r.mqsc("ALTER QLOCAL(O.OUT) PUT(ENABLED)")
			c.retry(r)
			r.equal("outputs", r.depth("O.OUT"), 1)
			r.equal("keys", r.keysOf(c.calls), slices.Repeat([]int{1}, c.calls))
		})
	}
	for name, items := range map[string]string{"DLQ": "", "HELD": "E MQOUTPUT QNAME(HELD); IN.CATCH > E"} {
		scenario(t, "stays for a message without context after a retry from "+name, func(r *rig) {
			r.mqsc("ALTER QLOCAL(O.OUT) PUT(DISABLED); ALTER QLOCAL(F.IN) BOQNAME(' ') BOTHRESH(1)")
			r.flow("F", webStep, items)
			r.flow("UP", "IN MQINPUT QNAME(R.A); OUT MQOUTPUT QNAME(F.IN) CONTEXT(NONE); IN > OUT")
			r.put("R.A", "{}")
			r.pass(600)
			r.mqsc("ALTER QLOCAL(O.OUT) PUT(ENABLED)")
			r.retryDeadLetters(false)
			r.moveAll("HELD", "F.IN")
			r.equal("keys", r.keysOf(2), []int{1, 1})
		})
	}
	scenario(t, "of a leg stays when either copy of its input is retried from an error path", func(r *rig) {
		r.flow("F", loneLeg(""), "BOOM THROW; CALL > BOOM; E1 MQOUTPUT QNAME(R.A); E2 MQOUTPUT QNAME(R.B); IN.CATCH > E1 > E2")
		r.put("F.IN", "x")
		r.flow("F", loneLeg(""))
		r.moveAll("R.A", "F.IN")
		r.moveAll("R.B", "F.IN")
		r.equal("keys", r.keysOf(3), []int{1, 1, 1})
	})
	scenario(t, "of a leg stays for inputs of 0.11.0, and differs if they are equal", func(r *rig) {
		for range 2 {
			r.check(r.conn.Move(mover.Serial{Valid: true}, func() error { r.putTwin("F.IN", "x"); return nil }))
		}
		r.flow("F", strings.Replace(loneLeg("MAXCALLS(1)"), "QNAME(F.IN)", "QNAME(F.IN) BROWSE(YES)", 1))
		r.restart() // they are processed again, as after a restore
		r.pass(1)
		r.equal("keys", r.keysOf(4), []int{1, 2, 1, 2})
	})
	const orders = "IN MQINPUT QNAME(F.IN); CALL HTTPREQ URL('https://a.example'); OUT MQOUTPUT QNAME(O.OUT); IN > G > CALL > OUT; " +
		"G MQGET QNAME(R.A) WAITINT(0) TRANMODE(YES) "
	for attributes, want := range map[string][]int{"": {1, 1, 1, 2}, "OUTLOC('Environment.found')": {1, 1, 2, 1}} {
		scenario(t, "follows a polled message, but not one that is looked up: "+attributes, func(r *rig) {
			r.mqsc("ALTER QLOCAL(O.OUT) PUT(DISABLED); ALTER QLOCAL(F.IN) BOTHRESH(2)")
			r.put("R.A", "A")
			r.put("R.A", "B")
			r.flow("F", orders+attributes)
			r.put("F.IN", "first")
			r.pass(600)
			r.mqsc("ALTER QLOCAL(O.OUT) PUT(ENABLED)")
			r.put("F.IN", "second")
			r.moveAll("BO", "F.IN")
			r.equal("keys", r.keysOf(4), want)
		})
	}
	scenario(t, "follows the input again on an error path that has left the polled message", func(r *rig) {
		r.mqsc("ALTER QLOCAL(O.OUT) PUT(DISABLED)")
		r.flow("F", orders, "NOTE HTTPREQ URL('https://b.example') OUTLOC('Environment.r'); E MQOUTPUT QNAME(HELD); IN.CATCH > E > NOTE")
		r.put("R.A", "A")
		r.put("R.A", "B")
		r.put("F.IN", "x")
		r.pass(600)
		r.moveAll("HELD", "F.IN")
		r.pass(600)
		r.equal("keys", r.keysOf(4), []int{1, 2, 3, 2})
	})
	scenario(t, "follows the path in a loop whose items change", func(r *rig) {
		r.module("COMPUTE", "Loop", `DECLARE i INTEGER 1 + InputRoot.MQMD.BackoutCount; WHILE i <= 3 DO
			SET OutputLocalEnvironment.Destination.HTTP.Parameters.id = i; PROPAGATE; SET i = i + 1; END WHILE;
			IF InputRoot.MQMD.BackoutCount = 0 THEN THROW USER EXCEPTION; END IF; RETURN FALSE;`)
		r.flow("F", "IN MQINPUT QNAME(F.IN); L COMPUTE MODULE(Loop) CMPMODE(LEMSG)",
			"CALL HTTPREQ URL('https://a.example/{id}'); IN > L > CALL")
		r.put("F.IN", "x")
		r.pass(10)
		r.equal("keys", r.keysOf(5), []int{1, 2, 3, 2, 3})
	})
	scenario(t, "follows the key and the user of a web request", func(r *rig) {
		r.flow("F", "IN HTTPINPUT URLPATH('/a'); CALL HTTPREQ URL('https://a.example'); OUT HTTPREPLY; IN > CALL > OUT; HTTPUSER('ann')")
		for _, key := range []string{"a", "a", "b", "", ""} {
			r.request("/a", "x", "Idempotency-Key", key)(200)
		}
		r.as("ann", func() { r.request("/a", "x", "Idempotency-Key", "a")(200) })
		r.equal("keys", r.keysOf(6), []int{1, 1, 2, 3, 4, 5})
	})
	scenario(t, "follows the message that a timer has got", func(r *rig) {
		r.mqsc("ALTER QLOCAL(O.OUT) PUT(DISABLED)")
		r.putTwin("R.A", "x")
		r.putTwin("R.A", "x")
		r.flow("F", "T TIMER INTERVAL(100); G MQGET QNAME(R.A) WAITINT(0) TRANMODE(YES); CALL HTTPREQ URL('https://a.example')",
			"OUT MQOUTPUT QNAME(O.OUT); T > G > CALL > OUT")
		r.pass(50)
		r.mqsc("ALTER QLOCAL(O.OUT) PUT(ENABLED)")
		r.pass(200)
		r.equal("keys", r.keysOf(3), []int{1, 1, 2})
	})
	scenario(t, "follows the aggregation of a result or a timeout", func(r *rig) {
		r.module("COMPUTE", "Token", "SET OutputRoot.JSON.Data.token = UUIDASCHAR;")
		r.pair(10, 0, "MAP COMPUTE MODULE(Token); TMAP COMPUTE MODULE(Token)",
			"CALL HTTPREQ URL('https://a.example'); MAP > CALL; TMAP > CALL")
		failures := 0
		r.web.answers(func(webCall) (*http.Response, error) {
			failures++
			return webResponse(200+300*(failures%2), "{}"), nil
		})
		r.start()
		r.reply("ABC")
		r.start()
		r.pass(60)
		r.equal("keys", r.keysOf(4), []int{1, 1, 2, 2})
	})
}

func TestWhoOwnsAFailedRequest(t *testing.T) {
	t.Parallel()
	scenario(t, "an unsent one is a dead letter that any retry delivers", func(r *rig) {
		r.web.refuses()
		r.flow("F", loneLeg(""))
		r.put("F.IN", "order")
		r.pass(20)
		key := r.web.calls[0].key()
		response := r.drain("HELD")[0]
		r.contains(response.body, "Status-Code: 502", "X-Original-HTTP-Request-Key: "+key)
		r.browseWith(r.conn, "DLQ", func(_ qmgr.Handle, m *mover.Message) { r.equal("MsgId", m.MD.MsgID, response.CorrelID) })
		r.restart()
		r.web.calls = nil
		r.web.answers(nil)
		r.equal("retried", r.retryDeadLetters(false), 1)
		c := r.called(1)[0]
		r.equal("the retry", []string{c.key(), c.body}, []string{key, "order"})
		r.contains(r.drain("HELD")[0].body, "Status-Code: 200")
	})
	scenario(t, "one that was sent needs to be selected", func(r *rig) {
		r.flow("F", loneLeg(""))
		for _, status := range []int{302, 401, 403, 408, 500, 503} {
			r.web.always(status, "")
			r.put("F.IN", "order")
			r.web.answers(nil)
			r.equal("retried without and with a selection", []int{r.retryDeadLetters(false), r.retryDeadLetters(true)}, []int{0, 1})
			r.equal("keys", r.keysOf(2), []int{1, 1})
			r.equal("responses", len(r.drain("HELD")), 2)
		}
	})
	scenario(t, "a forced stop does not hide that it was sent", func(r *rig) {
		r.flow("F", loneLeg(""))
		for _, stop := range []func(){r.restart, func() { r.mqsc("STOP FLOW(F) MODE(FORCE); START FLOW(F)") }} {
			r.web.hangs()
			r.put("F.IN", "order")
			r.web.refuses()
			stop()
			r.pass(20)
			r.deadRequests(mqi.MQRC_OUTCOME_PENDING, 1)
		}
	})
	scenario(t, "nor does one that drops a response which waits for its queue", func(r *rig) {
		r.flow("F", loneLeg(""))
		r.mqsc("ALTER QLOCAL(HELD) PUT(DISABLED)")
		r.put("F.IN", "order")
		r.web.refuses()
		r.mqsc("STOP FLOW(F) MODE(FORCE); ALTER QLOCAL(HELD) PUT(ENABLED); START FLOW(F)")
		r.pass(20)
		r.deadRequests(mqi.MQRC_OUTCOME_PENDING, 1)
	})
	scenario(t, "nor does a retry that is not sent", func(r *rig) {
		r.flow("F", loneLeg(""))
		r.web.always(500, "")
		r.put("F.IN", "sent")
		r.web.refuses()
		r.put("F.IN", "never sent")
		r.pass(20)
		r.equal("retried with a selection", r.retryDeadLetters(true), 2)
		r.pass(20)
		r.web.answers(nil)
		r.equal("retried without one", r.retryDeadLetters(false), 1)
		r.contains(r.deadRequests(mqi.MQRC_OUTCOME_PENDING, 1)[0].body, "sent")
	})
	scenario(t, "409 is an answer to the first try, and a failure of a repeated one", func(r *rig) {
		r.flow("F", loneLeg("REPEAT(YES)"))
		r.web.always(409, "")
		r.put("F.IN", "conflict")
		r.equal("dead letters", r.depth("DLQ"), 0)
		r.web.always(503, "")
		r.put("F.IN", "order")
		r.web.always(409, "")
		r.pass(20)
		r.equal("retried", r.retryDeadLetters(true), 1)
		r.deadRequests(mqi.MQRC_OUTCOME_PENDING, 1)
	})
	scenario(t, "one whose node is gone is a dead letter", func(r *rig) {
		r.web.refuses()
		r.flow("F", loneLeg(""))
		r.put("F.IN", "order")
		r.mqsc("STOP FLOW(F); DELETE FLOW(F)")
		r.pass(90)
		r.deadRequests(mqi.MQRC_HOST_NOT_AVAILABLE, 1)
	})
	scenario(t, "one for a persistent message of MQGET is persistent", func(r *rig) {
		r.web.always(500, "")
		r.put("R.A", "order")
		r.put("R.A", "note", nonpersistent)
		r.flow("F", "T TIMER INTERVAL(100); G MQGET QNAME(R.A) WAITINT(0); CALL HTTPREQ URL('https://a.example') REPLYQ(HELD); T > G > CALL")
		r.pass(250)
		r.called(2)
		r.contains(r.deadRequests(mqi.MQRC_OUTCOME_PENDING, 1)[0].body, "order")
	})
	scenario(t, "nor does a start, which cannot know what the last run has sent", func(r *rig) {
		r.web.hangs()
		r.flow("F", loneLeg(" MAXCALLS(1)"))
		r.put("F.IN", "in progress")
		r.put("F.IN", "never backed out, as after a crash")
		r.web.refuses()
		r.restart()
		r.put("F.IN", "new")
		r.pass(90)
		r.equal("retried without a selection", r.retryDeadLetters(false), 1)
	})
	scenario(t, "no dead letter for an answer, a nonpersistent request or an aggregation", func(r *rig) {
		r.flow("F", strings.Replace(loneLeg(""), "F.IN", "R.A", 1))
		r.web.always(404, "")
		r.put("R.A", "x")
		r.web.always(500, "")
		r.put("R.A", "x", nonpersistent)
		for _, timeout := range []int{10, 0} {
			r.webPair(timeout)
			r.start()
			r.want("O.OUT", "A=500")
		}
		r.equal("responses and dead letters", []int{r.depth("HELD"), r.depth("DLQ")}, []int{2, 0})
	})
	scenario(t, "a leg that its aggregation does not wait for has no deadline", func(r *rig) {
		r.web.always(500, "")
		r.webPair(10, "AUDIT HTTPREQ URL('https://audit.example') REPLYQ(HELD); B HTTPREQ URL('https://b.example') REPLYQ(F.REPLY)",
			"BR AGGRREQ FOLDER(B); CTL > AUDIT > B > BR")
		r.start()
		r.contains(r.deadRequests(mqi.MQRC_OUTCOME_PENDING, 1)[0].body, "audit.example")
	})
	scenario(t, "it waits with its response while no queue takes the dead letter", func(r *rig) {
		r.web.always(500, "")
		r.flow("F", loneLeg(""))
		r.mqsc("ALTER QLOCAL(DLQ) PUT(DISABLED); DEFINE QLOCAL(" + qmgr.LastResortQueue + ") PUT(DISABLED) REPLACE")
		r.put("F.IN", "order")
		r.pass(60)
		r.equal("responses and requests", []int{r.depth("HELD"), r.node("F", "CALL", "WAITING")}, []int{0, 1})
		r.contains(r.findings(), "cannot be dead-lettered")
		r.mqsc("ALTER QLOCAL(DLQ) PUT(ENABLED); ALTER QLOCAL(HELD) PUT(DISABLED)")
		r.pass(60)
		r.mqsc("ALTER QLOCAL(HELD) PUT(ENABLED)")
		r.pass(1)
		r.equal("responses and dead letters", []int{r.depth("HELD"), r.depth("DLQ")}, []int{1, 1})
		r.called(1)
	})
	for name, pass := range map[string]func(*rig){
		"an application": func(r *rig) {
			letter := r.drain("DLQ")[0]
			r.put("DLQ", letter.body, func(md *mqi.MD) { *md = letter.MD })
		},
		"a streaming queue": func(r *rig) {
			r.mqsc("ALTER QLOCAL(R.A) STREAMQ(DLQ)")
			r.moveAll("DLQ", "R.A")
		},
		"a subscription": func(r *rig) {
			r.mqsc("DEFINE TOPIC(T) TOPICSTR('t'); DEFINE QALIAS(PUB) TARGET(T) TARGTYPE(TOPIC); DEFINE SUB(S) TOPICSTR('t') DEST(DLQ)")
			r.mqsc("ALTER QLOCAL(R.A) STREAMQ(PUB)")
			r.moveAll("DLQ", "R.A")
		},
		"a flow's backout": func(r *rig) {
			r.moveAll("DLQ", "R.A")
			r.flow("X", "IN MQINPUT QNAME(R.A); BOOM THROW; OUT MQOUTPUT QNAME(O.OUT); IN > BOOM; IN > OUT")
			r.pass(60)
			r.moveAll("BO", "DLQ")
		},
	} {
		scenario(t, "a letter cannot be retried after it has passed "+name, func(r *rig) {
			r.web.always(500, "")
			r.flow("F", loneLeg(""))
			r.put("F.IN", "order")
			r.called(1)
			pass(r)
			r.equal("retried, and dead letters", []int{r.retryDeadLetters(true), r.depth("DLQ")}, []int{0, 1})
			r.called(0)
		})
	}
}

func TestWhenALegTriesAgain(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		attributes string
		status     int
		header     []string
		again      bool
	}{
		{"", 503, nil, false}, {"METHOD(PATCH)", 503, nil, false}, {"", 503, []string{"Retry-After", "soon"}, false},
		{"", 503, []string{"Retry-After", "0"}, true}, {"", 429, nil, true},
		{"METHOD(PUT)", 503, nil, true}, {"METHOD(GET)", 503, nil, true}, {"REPEAT(YES)", 503, nil, true}, {"REPEAT(YES)", 500, nil, false},
	} {
		scenario(t, fmt.Sprint(c.attributes, c.status, c.header), func(r *rig) {
			r.web.always(c.status, "", c.header...)
			r.flow("F", loneLeg(c.attributes))
			r.put("F.IN", "x")
			r.pass(20)
			r.equal("tried again, and responses", []any{len(r.web.calls) > 1, r.depth("HELD")}, []any{c.again, 1})
		})
	}
	scenario(t, "Retry-After pauses all senders for at most a minute, before their TIMEOUT begins", func(r *rig) {
		r.web.always(429, "", "Retry-After", "3600")
		r.flow("F", loneLeg(""))
		r.put("F.IN", "first")
		r.web.takes(19)
		r.flow("F", loneLeg(""))
		r.put("F.IN", "second")
		r.pass(59)
		r.called(1)
		r.contains(r.drain("HELD")[0].body, "Status-Code: 429")
		r.pass(20)
		r.contains(r.drain("HELD")[0].body, "Status-Code: 200", "second")
	})
}

func TestTheCapacityOfANode(t *testing.T) {
	t.Parallel()
	scenario(t, "the TIMEOUT of a step begins with its turn", func(r *rig) {
		r.web.takes(4)
		r.flow("F", webStep, "CALL HTTPREQ URL('https://a.example') TIMEOUT(6) MAXCALLS(1); ADDINST(2)")
		for range 3 {
			r.put("F.IN", "{}")
		}
		r.pass(13)
		r.equal("outputs", r.depth("O.OUT"), 3)
		r.called(3)
	})
	scenario(t, "MAXCALLS counts the calls of earlier starts", func(r *rig) {
		r.web.takes(10)
		r.flow("F", loneLeg("MAXCALLS(1)"))
		for range 3 {
			r.put("F.IN", "x")
			r.flow("F", loneLeg("MAXCALLS(1)"))
		}
		r.called(1)
		r.equal("CALLING", r.node("F", "CALL", "CALLING"), 1)
		r.flow("F", loneLeg("MAXCALLS(2)"))
		r.called(1)
	})
	scenario(t, "one overdue call gives way, and only to a request that is in time", func(r *rig) {
		r.web.hangs()
		r.webPair(5, webNode("A", "MAXCALLS(2)"))
		r.startMany(3) // the third is late as soon as the others are overdue
		r.pass(20)
		r.called(2)
		r.equal("timeouts and late responses", []int{len(r.drain("O.TMO")), r.depth("O.UNK")}, []int{3, 0})
		r.web.answers(nil)
		r.start()
		r.pass(0.1)
		r.want("O.OUT", "A=200")
		r.called(1)
		late := r.drain("O.UNK")
		r.equal("late responses, and calls that go on", []int{len(late), r.node("FO", "A", "CALLING")}, []int{1, 1})
		r.contains(late[0].body, "Status-Code: 504")
		r.discarded(discard.FlowRequestLate, 1)
	})
	scenario(t, "an overloaded node cancels no call that its service answers within the aggregation's timeout", func(r *rig) {
		r.web.takes(2)
		r.webPair(5, webNode("A", "MAXCALLS(1)"))
		for range 20 {
			r.start()
			r.pass(0.7)
		}
		r.pass(10)
		r.equal("failed calls, and some requests were shed", []any{r.node("FO", "A", "CALLERRS"), len(r.web.calls) < 15}, []any{0, true})
	})
	for name, fault := range map[string]func(*rig){
		"its next try":    func(r *rig) { r.web.refuses() },
		"Retry-After":     func(r *rig) { r.web.always(429, "", "Retry-After", "15") },
		"its reply queue": func(r *rig) { r.mqsc("ALTER QLOCAL(HELD) PUT(DISABLED)") },
	} {
		scenario(t, "a call holds up no other node while it waits for "+name, func(r *rig) {
			r.flow("F", strings.Replace(loneLeg("MAXCALLS(256)"), "F.IN", "R.A", 1),
				"CALL2 HTTPREQ URL('https://a.example') REPLYQ(HELD); IN > CALL2")
			fault(r)
			for range 256 {
				r.send("R.A", "x")
			}
			r.webPair(5)
			r.pass(0.1)
			r.web.takes(0.1)
			r.startMany(8)
			r.pass(0.15)
			r.equal("results", r.depth("O.OUT"), 8)
		})
	}
	scenario(t, "the calls of all nodes leave no node without a turn", func(r *rig) {
		r.web.hangs()
		r.flow("F", strings.Replace(loneLeg("MAXCALLS(256)"), "F.IN", "R.A", 1),
			"CALL2 HTTPREQ URL('https://a.example') REPLYQ(HELD); IN > CALL2")
		for range 256 {
			r.send("R.A", "x")
		}
		r.webPair(5)
		r.start()
		r.pass(6)
		r.web.answers(nil)
		r.start()
		r.want("O.OUT", "A=200")
	})
}

func TestTheStatusOfCalls(t *testing.T) {
	t.Parallel()
	scenario(t, "shows each try at once, with its address, status and time", func(r *rig) {
		r.flow("F", loneLeg(""))
		r.web.refuses()
		r.put("F.IN", "x")
		r.mqsc("DISPLAY FLSTATUS(F) ALL", "CALLS(1)", "CALLERRS(1)", "WARN(CALLS)", "LASTERR(node CALL: a.example:443: no connection")
		r.web.always(500, "")
		r.pass(1)
		failed := time.Now().Format("2006-01-02 15.04.05")
		r.mqsc("DISPLAY FLSTATUS(F) ALL", "WARN(CALLS)", "a.example:443: the web service answered with status 500 (at "+failed+"))")
		r.web.always(404, "")
		r.put("F.IN", "x")
		r.mqsc("DISPLAY FLSTATUS(F) TYPE(NODE) ALL", "status 404 (at "+failed+"))", "CALLERRS(3)")
		r.equal("findings of the flow", strings.Contains(r.findings(), "node CALL"), false)
		r.web.takes(2)
		r.put("F.IN", "x")
		r.pass(2)
		r.mqsc("DISPLAY FLSTATUS(F) ALL", "status 404 (at "+failed+", recovered since))", "CALLS(4)")
		seconds := map[string]float64{}
		r.engine.Samples(func(s obs.Sample) {
			if s.Name == "qmgrd_flow_node_call_duration_seconds" {
				seconds[s.Values[len(s.Values)-1]] = s.Value
			}
		})
		r.equal("seconds by status", seconds, map[string]float64{"none": 0, "2xx": 2, "4xx": 0, "5xx": 0})
	})
}

func TestWhatIsSent(t *testing.T) {
	t.Parallel()
	scenario(t, "arrays repeat a name, and other structures fail", func(r *rig) {
		r.module("COMPUTE", "Prepare", prepare)
		r.flow("F", webStep, stepPrepare, stepFails)
		r.put("F.IN", `{"to":{"QueryString":{"id":[4,"a b"],"none":[],"lat":5.252e1}},"header":{"X-Id":[4,5]}}`)
		c := r.called(1)[0]
		r.equal("query and header", []any{c.URL.RawQuery, c.Header["X-Id"]}, "[id=4&id=a%20b&none&lat=52.52 [4 5]]")
		for _, input := range []string{`"to":{"QueryString":{"id":{"a":1}}}`, `"to":{"QueryString":{"id":[[1]]}}`,
			`"header":{"A":[{"b":1}]}`} {
			r.put("F.IN", "{"+input+"}")
			r.equal("failures of "+input, len(r.drain("O.CATCH.IN")), 1)
		}
		r.called(0)
	})
	scenario(t, "a FLOAT has no exponent", func(r *rig) {
		r.module("COMPUTE", "Prepare", `DECLARE lat FLOAT 52.52; SET OutputRoot.HTTPRequestHeader.Lat = lat;
			SET OutputLocalEnvironment.Destination.HTTP.QueryString.lat = lat;
			SET OutputLocalEnvironment.Destination.HTTP.Parameters.lat = lat;`)
		r.flow("F", webStep, stepPrepare, "CALL HTTPREQ URL('https://a.example/{lat}') METHOD(GET)")
		r.put("F.IN", "{}")
		c := r.called(1)[0]
		r.equal("URL and header", []any{c.URL, c.Header.Get("Lat")}, "[https://a.example/52.52?lat=52.52 52.52]")
	})
	scenario(t, "a stated Content-Type is unchanged, and decides the charset", func(r *rig) {
		r.module("COMPUTE", "Prepare", `SET OutputRoot.Properties.CodedCharSetId = 819; SET OutputRoot.XMLNSC.a = 'é';
			SET OutputRoot.HTTPRequestHeader."Content-Type" = InputRoot.JSON.Data.type;
			SET OutputRoot.HTTPReplyHeader."Content-Type" = InputRoot.JSON.Data.type;`)
		r.flow("F", "IN HTTPINPUT URLPATH('/a') DOMAIN(JSON); PRE COMPUTE MODULE(Prepare); CALL HTTPREQ URL('https://a.example')",
			"OUT HTTPREPLY; IN > PRE > CALL; PRE > OUT")
		for stated, body := range map[string]string{"Text/XML": "<a>é</a>",
			"application/soap+xml;action=urn:get;charset=latin1": "<a>\xe9</a>"} {
			r.request("/a", `{"type":"`+stated+`"}`)(200, "Content-Type:["+stated+"]", body)
			c := r.called(1)[0]
			r.equal("request", []string{c.Header.Get("Content-Type"), c.body}, []string{stated, body})
		}
		r.request("/a", `{"type":"TEXT/HTML ;a=b:c"}`)(200, "Content-Type:[text/plain;a=b:c]")
		r.request("/a", `{"type":"text/plain;a=b, text/html"}`)(500)
	})
	scenario(t, "a forwarded document declares the encoding that it gets", func(r *rig) {
		r.web.always(200, `<?xml version="1.0" encoding="ISO-8859-1"?><a>`+"\xe9</a>", "Content-Type", "text/xml")
		r.flow("F", "IN HTTPINPUT URLPATH('/a'); CALL HTTPREQ URL('https://a.example') DOMAIN(XMLNSC); OUT HTTPREPLY; IN > CALL > OUT")
		r.request("/a", "x")(200, "Content-Type:[text/xml]", `encoding="UTF-8"?><a>é</a>`)
	})
	scenario(t, "an invalid traceparent is not passed on", func(r *rig) {
		r.flow("F", "IN HTTPINPUT URLPATH('/a'); CALL HTTPREQ URL('https://a.example'); OUT HTTPREPLY; IN > CALL > OUT")
		for _, parent := range []string{"00-" + strings.Repeat("0", 32) + "-b7ad6b7169203331-01",
			"00-" + strings.Repeat("a", 32) + "-0000000000000000-01"} {
			r.request("/a", "x", "Traceparent", parent)(200)
			r.equal("traceparent", r.called(1)[0].Header.Get("Traceparent"), "")
		}
	})
	scenario(t, "a response in UTF-16 is read by its mark", func(r *rig) {
		r.showModule("InputRoot.XMLNSC.a")
		r.flow("F", webStep, "CALL HTTPREQ URL('https://a.example') DOMAIN(XMLNSC); POST COMPUTE MODULE(Show)")
		for _, body := range []string{"\xff\xfe<\x00a\x00>\x00\xeb\x00<\x00/\x00a\x00>\x00",
			"\xfe\xff\x00<\x00a\x00>\x00\xeb\x00<\x00/\x00a\x00>"} {
			r.web.always(200, body, "Content-Type", "application/xml")
			r.put("F.IN", "{}")
			r.want("O.OUT", "ë")
		}
	})
}
