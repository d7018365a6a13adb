package flow_test

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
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
