package access

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/lazy"
)

// Scope says what a Rule's authority is needed over.
type Scope int

// The scopes. An administrator passes all of them.
const (
	Administrator Scope = iota // no record is enough
	QueueManager
	Object    // the one that the command names
	NewObject // the object's type, the LIKE object and a replaced object
	Listed    // each object, which is otherwise left out of the reply
	Topic     // a topic object at or above the topic string
	Shown     // the queue manager; the reply has only what DISPLAY would show
	Every     // the queue manager, and DSP on every object
	Opened    // whatever the request opens, as in MQOPEN
	FlowList  // the flow's HTTPUSER or HTTPGRP
	LoggedIn
	Public
)

// Rule is what a command or an HTTP route needs. The zero value admits only administrators.
type Rule struct {
	Scope Scope
	Auth  auth.Auth
	// Local offers a route on the socket for local users. Its handler must connect as the caller before it does anything.
	Local bool
}

// Row gives commands or routes their Rule. "A|B X|Y" stands for A X, A Y, B X and B Y.
type Row struct {
	Rule
	Names []string
}

func row(scope Scope, a auth.Auth, names ...string) Row {
	return Row{Rule{Scope: scope, Auth: a}, names}
}

func local(r Row) Row {
	r.Local = true
	return r
}

const (
	objects     = "QLOCAL|QALIAS|QREMOTE|QMODEL|TOPIC|CHANNEL|PROCESS|NAMELIST|AUTHINFO|COMMINFO|LISTENER|SERVICE"
	flowObjects = "FLOW|FNODE|FWIRE|ESQL|AGGRPOL"
	rest        = "/ibmmq/rest/vN"
)

// Commands has a row for every command. PCF, REST and the console run the same commands as MQSC.
var Commands = []Row{
	row(NewObject, auth.Create, "DEFINE "+objects),
	row(Object, auth.Change, "ALTER "+objects),
	row(Object, auth.Delete, "DELETE "+objects),
	row(Object, auth.Clear, "CLEAR QLOCAL"),
	row(Object, auth.Browse|auth.Get, "MOVE QLOCAL"), // the handler checks the target
	row(Object, auth.Control, "START|STOP CHANNEL|LISTENER|SERVICE", "PING|PURGE CHANNEL"),
	row(Object, auth.ControlX, "RESET|RESOLVE CHANNEL"),
	row(Listed, auth.Display, "DISPLAY "+objects, "DISPLAY QUEUE|QSTATUS|LSSTATUS|SVSTATUS|SUB|SBSTATUS"),
	row(Listed, auth.Display|auth.Change, "RESET QSTATS"),
	row(Topic, auth.Display, "DISPLAY TPSTATUS"),
	row(Topic, auth.Control, "DEFINE|ALTER|DELETE SUB"),
	row(Topic, auth.Clear, "CLEAR TOPICSTR"),
	row(QueueManager, auth.Display, "PING QMGR",
		"DISPLAY QMGR|QMSTATUS|CONN|APSTATUS|CHSTATUS|PUBSUB|AUTHREC|AUTHSERV|ENTAUTH|CHLAUTH|POLICY",
		"DISPLAY CLUSQMGR|QCLUSTER|TCLUSTER|GROUP|CFSTRUCT|CFSTATUS", "DISPLAY "+flowObjects+"|FLSTATUS|AGGRSTATUS"),
	row(QueueManager, auth.Change, "ALTER|REFRESH|RESET QMGR", "REFRESH SECURITY", "SET|DELETE AUTHREC", "SET CHLAUTH", "STOP CONN"),
	row(QueueManager, auth.SystemAuth, "SUSPEND|RESUME QMGR", "REFRESH|RESET CLUSTER", "START CHINIT", "SET|DELETE POLICY",
		"DEFINE|ALTER|DELETE|RESET|RECOVER CFSTRUCT"),
	// Flows run with full authority.
	row(Administrator, 0, "DEFINE|DELETE "+flowObjects, "ALTER FLOW|FNODE|AGGRPOL", "START|STOP FLOW", "RESOLVE AGGR"),
}

// Routes has a row for every pattern of the HTTP server. vN is any version of the REST API.
var Routes = []Row{
	row(Public, 0, "GET /{$}|/healthz|/readyz|/console/{$}|/ibmmq/console/{$}|/console/login/{file}", "POST "+rest+"/login"),
	row(LoggedIn, 0, "GET|DELETE "+rest+"/login", "GET /console/app/{file}", "GET /qmgrd/manual|/qmgrd/manual/text|/qmgrd/manual/figure",
		"GET /qmgrd/moment|/qmgrd/permitted"),
	row(QueueManager, auth.Connect, "GET "+rest+"/admin/qmgr", "GET "+rest+"/admin/qmgr/{qm}",
		"GET "+rest+"/admin/installation", "GET "+rest+"/admin/installation/{name}"),
	row(QueueManager, auth.Connect, "GET "+rest+"/admin/qmgr/{qm}/queue", "GET "+rest+"/admin/qmgr/{qm}/queue/{q}"),
	local(row(QueueManager, auth.Connect, "POST "+rest+"/admin/action/qmgr/{qm}/mqsc")),
	row(QueueManager, auth.Connect|auth.Display, "GET /metrics|/qmgrd/status|/qmgrd/top|/qmgrd/attributes|/qmgrd/overview",
		"GET /qmgrd/queues|/qmgrd/queues/history|/qmgrd/topics|/qmgrd/topics/history", "POST /qmgrd/network"),
	row(Opened, 0, "GET|POST|DELETE "+rest+"/messaging/qmgr/{qm}/queue/{q}/message", "GET "+rest+"/messaging/qmgr/{qm}/queue/{q}/messagelist",
		"POST "+rest+"/messaging/qmgr/{qm}/topic/{topic}/message", "GET /qmgrd/messages|/qmgrd/message|/qmgrd/message/data",
		"POST /qmgrd/messages/search|/qmgrd/messages/download|/qmgrd/message/retry"),
	local(row(Opened, 0, "POST /qmgrd/put|/qmgrd/get|/qmgrd/select|/qmgrd/request|/qmgrd/publish|/qmgrd/subscribe",
		"POST /qmgrd/messages/count|/qmgrd/messages/move|/qmgrd/messages/retry|/qmgrd/messages/delete|/qmgrd/undeliverable")),
	local(row(Topic, auth.Display, "GET /qmgrd/branches")), // the handlers of these two connect and check the topic
	row(Topic, auth.Subscribe, "GET /qmgrd/retained"),
	local(row(QueueManager, auth.Connect, "GET /qmgrd/history|/qmgrd/history/depth")), // each queue needs BROWSE, and each topic SUB
	row(FlowList, 0, "GET|POST|PUT|PATCH|DELETE /flows/{path...}"),
	local(row(Administrator, 0, "POST /qmgrd/mqi")),
	local(row(Shown, auth.Connect|auth.Display, "GET /qmgrd/export|/qmgrd/changes", "POST /qmgrd/consequences")),
	local(row(Every, auth.Connect|auth.Display, "GET /qmgrd/explain", "POST /qmgrd/diff|/qmgrd/drift|/qmgrd/apply|/qmgrd/undo")),
	row(Administrator, 0, "GET /qmgrd/channels|/qmgrd/security|/qmgrd/flow.svg|/qmgrd/log|/qmgrd/log/entries",
		"GET|POST /qmgrd/cmdserv|/qmgrd/transactions|/qmgrd/users", "POST|DELETE /qmgrd/listeners", "POST /qmgrd/deploy|/qmgrd/explain",
		"POST /qmgrd/support", "GET|POST|DELETE /qmgrd/users/entries",
		"POST /qmgrd/stop|/qmgrd/route|/qmgrd/backup|/qmgrd/recovery|/qmgrd/trace|/qmgrd/deadletters"),
}

// Expand lists the commands or routes of a row.
func (r Row) Expand() (names []string) {
	for _, name := range r.Names {
		verbs, subjects, _ := strings.Cut(name, " ")
		for verb := range strings.SplitSeq(verbs, "|") {
			for subject := range strings.SplitSeq(subjects, "|") {
				names = append(names, verb+" "+subject)
			}
		}
	}
	return names
}

func index(rows []Row) map[string]Rule {
	rules := map[string]Rule{}
	for _, r := range rows {
		for _, name := range r.Expand() {
			rules[name] = r.Rule
		}
	}
	return rules
}

var (
	commandRules, routeRules = index(Commands), index(Routes)
	restVersion              = lazy.Regexp(`/ibmmq/rest/v\d`)
)

// CommandRule returns the rule of a command. One without a row is for administrators.
func CommandRule(verb, object string) (rule Rule, listed bool) {
	rule, listed = commandRules[verb+" "+object]
	return rule, listed
}

// RouteRule returns the rule of an http.ServeMux pattern. One without a row is for administrators.
func RouteRule(pattern string) (rule Rule, listed bool) {
	if pattern == "/" { // only says that a path does not exist
		return Rule{Scope: LoggedIn}, true
	}
	rule, listed = routeRules[restVersion().ReplaceAllString(pattern, rest)]
	return rule, listed
}
