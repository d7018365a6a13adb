package flow_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

func TestGuards(t *testing.T) {
	scenario(t, "getenv reads only listed variables", func(r *rig) {
		r.env = map[string]string{"QMGRD_ESQL_ENV": "ZONE, REGION", "REGION": "north", "HOSTNAME": "mq1", "MQ_ADMIN_PASSWORD": "a", "PGPASSWORD": "b"}
		r.mqsc(`DEFINE ESQL(ENV) SOURCE('CREATE FUNCTION env(IN n CHAR) RETURNS CHAR LANGUAGE JAVA EXTERNAL NAME "java.lang.System.getenv";')`)
		r.module("COMPUTE", "M", "SET OutputRoot.XMLNSC.v = COALESCE(env(InputBody.n), 'null');")
		r.flow("F", simple)
		for name, value := range map[string]string{"REGION": "north", "HOSTNAME": "mq1", "ZONE": "null", "MQ_ADMIN_PASSWORD": "null", "PGPASSWORD": "null"} {
			r.put("F.IN", "<n>"+name+"</n>")
			r.want("O.OUT", "<v>"+value+"</v>")
		}
		r.logged("QMGRD_ESQL_ENV does not list")
	})
	scenario(t, "replies do not go to trusted queues", func(r *rig) {
		r.mqsc(`DEFINE QLOCAL(QM2) USAGE(XMITQ); DEFINE QALIAS(ALIAS) TARGET(SYSTEM.ADMIN.COMMAND.QUEUE)
			DEFINE QREMOTE(REMOTE) RNAME(SYSTEM.ADMIN.COMMAND.QUEUE) RQMNAME(QM2)`)
		r.flow("F", simple, "N PASSTHRU; OUT MQREPLY")
		for _, queue := range []string{"QM2", "ALIAS", "REMOTE", "SYSTEM.DEFAULT.INITIATION.QUEUE"} {
			r.want("BO", r.start(func(md *mqi.MD) { md.ReplyToQ, md.ReplyToQMgr = queue, "QM1" }).body)
			r.mqsc("DISPLAY FLSTATUS(F)", "cannot direct a flow to "+queue)
		}
		r.start(func(md *mqi.MD) { md.ReplyToQ, md.ReplyToQMgr = "ALIAS", "QM2" })
		r.equal("replies to another queue manager", r.depth("QM2"), 1)
	})
}

// as runs some steps as a user who is not an administrator.
func (r *rig) as(user string, steps func()) {
	defer func(before auth.Identity) { r.user = before }(r.user)
	r.user = auth.Identity{User: user, UID: -1}
	steps()
}

func replyTo(name string) func(*mqi.MD) {
	return func(md *mqi.MD) { md.ReplyToQ, md.ReplyToQMgr, _ = strings.Cut(name, "@") }
}

const publisher = `SET AUTHREC PROFILE('F.IN') OBJTYPE(QUEUE) PRINCIPAL('press') AUTHADD(GET)
	SET AUTHREC PROFILE('HELD') OBJTYPE(QUEUE) PRINCIPAL('press') AUTHADD(PUT)
	SET AUTHREC PROFILE(T) OBJTYPE(TOPIC) PRINCIPAL('press') AUTHADD(PUB)`

func TestAuthority(t *testing.T) {
	scenario(t, "a sender's topic needs USERID", func(r *rig) {
		r.mqsc("DEFINE TOPIC(T) TOPICSTR('news'); DEFINE SUB(N) TOPICSTR('news') DEST(O.OUT); DEFINE SUB(P) TOPICSTR('pay') DEST(HELD);" + publisher)
		r.module("COMPUTE", "M", "SET OutputRoot.MQMD = InputRoot.MQMD; SET OutputRoot.MQRFH2.psc.Topic = InputBody.t; SET OutputRoot.XMLNSC.a = 1;")
		r.flow("SENDER", simple, "IN MQINPUT QNAME(GATE) DOMAIN(XMLNSC); OUT MQOUTPUT QNAME(F.IN)")
		for items, want := range map[string][]int{
			"OUT PUBLISH":                                       {0, 0, 2},
			"OUT PUBLISH TOPICOBJ(T)":                           {0, 0, 2},
			"OUT PUBLISH TOPIC('news')":                         {1, 0, 1},
			"OUT PUBLISH; USERID('press')":                      {1, 0, 1},
			"OUT PUBLISH; IN MQINPUT QNAME(F.IN) TOPIC('news')": {2, 0, 0},
		} {
			r.flow("F", simple, "N PASSTHRU", items)
			r.put("GATE", "<t>news</t>")
			r.put("GATE", "<t>pay</t>")
			r.equal("news, pay and refusals with "+items, []int{len(r.drain("O.OUT")), len(r.drain("HELD")), len(r.drain("BO"))}, want)
		}
		r.logged("needs a USERID")
	})
	scenario(t, "reply-to names are judged after resolution", func(r *rig) {
		r.mqsc(`DEFINE QLOCAL(FAR) USAGE(XMITQ); DEFINE QREMOTE(ANY.SALES); DEFINE QALIAS(ALIAS) TARGET(SYSTEM.ADMIN.COMMAND.QUEUE)
			DEFINE QREMOTE(REMOTE) RNAME(SYSTEM.ADMIN.COMMAND.QUEUE) RQMNAME(FAR); DEFINE QALIAS(TOREMOTE) TARGET(REMOTE)
			DEFINE QREMOTE(LOOP) RNAME(FAR) RQMNAME(QM1); DEFINE QMODEL(MODEL) DEFTYPE(PERMDYN)`)
		r.flow("F", simple, "N PASSTHRU; OUT MQREPLY")
		for _, name := range []string{"FAR@ANY.SALES", "ALIAS@ANY.SALES", "REMOTE@ANY.SALES", "TOREMOTE@QM1", "LOOP@QM1", "MODEL@QM1"} {
			r.want("BO", r.put("F.IN", name, replyTo(name)).body)
		}
		r.equal("depth of FAR", r.depth("FAR"), 0)
		r.rejects("DISPLAY QLOCAL(AMQ.*)")
		r.want("O.OUT", r.start(replyTo("O.OUT@ANY.SALES")).body)
	})
	scenario(t, "a client's reply goes only where it may get or put", func(r *rig) {
		r.mqsc(`DEFINE QLOCAL(FAR) USAGE(XMITQ); DEFINE QREMOTE(SELF); DEFINE QALIAS(TOHELD) TARGET(HELD); DEFINE QALIAS(TOOUT) TARGET(O.OUT)
			DEFINE TOPIC(T) TOPICSTR('t'); DEFINE SUB(IN) TOPICSTR('t') DEST(F.IN); DEFINE QALIAS(PUBLISH) TARGTYPE(TOPIC) TARGET(T)
			DEFINE TOPIC(PAY) TOPICSTR('pay'); DEFINE SUB(PAY) TOPICSTR('pay') DEST(HELD); DEFINE QALIAS(PAY) TARGTYPE(TOPIC) TARGET(PAY)
			SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('app') AUTHADD(CONNECT); SET AUTHREC PROFILE(T) OBJTYPE(TOPIC) PRINCIPAL('app') AUTHADD(PUB)
			SET AUTHREC PROFILE(PUBLISH) OBJTYPE(QUEUE) PRINCIPAL('app') AUTHADD(PUT)
			SET AUTHREC PROFILE('F.IN') OBJTYPE(QUEUE) PRINCIPAL('app') AUTHADD(PUT)
			SET AUTHREC PROFILE('O.OUT') OBJTYPE(QUEUE) PRINCIPAL('app') AUTHADD(GET)`)
		r.module("COMPUTE", "M", "SET OutputRoot.MQMD.ReplyToQ = InputRoot.MQMD.ReplyToQ; SET OutputRoot.XMLNSC.a = 1;")
		request := func(by qmgr.ConnectOptions, queue, reply string, options int32) {
			c, err := r.qm.Connect(r.Context(), auth.Identity{User: "app", UID: -1}, by)
			r.check(err)
			defer c.Break()
			od, md, pmo := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultPMO()
			od.ObjectName, pmo.Options = queue, options|mqi.MQPMO_NO_SYNCPOINT
			replyTo(reply)(&md)
			r.check(c.Put1(r.Context(), &od, &md, &pmo, []byte("<a/>")))
			synctest.Wait()
		}
		var client qmgr.ConnectOptions
		for _, items := range []string{"OUT MQREPLY", "N PASSTHRU; OUT MQREPLY"} {
			r.flow("F", simple, items)
			for _, reply := range []string{"HELD", "HELD@SELF", "TOHELD", "PAY"} {
				request(client, "F.IN", reply, 0)
				request(client, "F.IN", reply, mqi.MQPMO_NO_CONTEXT)
				request(client, "PUBLISH", reply, 0)
				r.equal("refusals and replies for "+reply, []int{len(r.drain("BO")), r.depth("HELD")}, []int{3, 0})
			}
			request(client, "F.IN", "O.OUT", 0)
			request(client, "F.IN", "TOOUT", 0)
			r.equal("replies for a user with GET", len(r.drain("O.OUT")), 2)
		}
		r.mqsc("DISPLAY FLSTATUS(F)", "neither GET nor PUT")
		request(client, "F.IN", "HELD@FAR", 0)
		r.equal("replies to another queue manager", r.depth("FAR"), 1)
		request(qmgr.ConnectOptions{Caller: qmgr.CallerComponent, Partner: "FAR"}, "F.IN", "HELD", 0)
		r.equal("replies for a channel", r.depth("HELD"), 1)
	})
	scenario(t, "a flow runs as its USERID", func(r *rig) {
		const user = "'a.rather.long.name'"
		r.mqsc("DEFINE QLOCAL(B) USAGE(XMITQ); DEFINE TOPIC(T) TOPICSTR('t'); DEFINE QALIAS(NEWS) TARGTYPE(TOPIC) TARGET(T)")
		r.flow("F", simple, "N PASSTHRU; OUT MQREPLY; USERID("+user+")")
		r.mqsc("DISPLAY FLSTATUS(F)", "2035", "WARN(INPUT)")
		for _, profile := range []string{"F.*", "O.*", "R.*"} {
			r.mqsc("SET AUTHREC PROFILE('" + profile + "') OBJTYPE(QUEUE) PRINCIPAL(" + user + ") AUTHADD(GET,PUT)")
		}
		r.pass(2)
		r.mqsc("DISPLAY FLSTATUS(F)", "WARN( )")
		r.want("O.OUT", r.start(replyTo("O.OUT")).body)
		for _, name := range []string{"HELD", "PAYROLL@B", "NEWS"} {
			r.want("BO", r.put("F.IN", name, replyTo(name)).body)
		}
		r.flow("F", simple, "N MQGET QNAME(HELD) WAITINT(0); USERID("+user+")")
		r.want("BO", r.start().body)
		r.flow("F", fanOut(0), fanIn(0), "USERID("+user+")")
		r.completes()
		r.mqsc("DEFINE SUB(S) TOPICSTR('t') DEST(HELD)")
		r.flow("F", simple, "N PASSTHRU; OUT MQREPLY")
		r.start(replyTo("NEWS"))
		r.equal("publications without USERID", r.depth("HELD"), 1)
	})
	scenario(t, "status hides message data", func(r *rig) {
		r.module("COMPUTE", "M", "SET Environment.n = CAST(InputBody.n AS INTEGER);")
		r.flow("F", simple)
		r.put("F.IN", "<n>4111-1111</n>")
		r.mqsc("SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('metrics') AUTHADD(CONNECT,DSP); DISPLAY FLSTATUS(F)", "4111-1111")
		r.as("metrics", func() {
			r.mqsc("DISPLAY FLSTATUS(F) LASTERR; DISPLAY ESQL(M) ALL", "LASTERR(node N failed at M:2:1 with BIP2521)")
			r.rejects("DISPLAY ESQL(M) SOURCE", "only an administrator")
		})
	})
}
