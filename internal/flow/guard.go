package flow

import (
	"slices"
	"strings"

	"github.com/rs/zerolog"
)

// Flows run with the queue manager's authority and environment. This file limits what a message or a module can reach.

// exposeVariable lists the environment variables that ESQL can read besides HOSTNAME.
const exposeVariable = "QMGRD_ESQL_ENV"

// lookupEnv implements System.getenv. It hides unlisted variables, because any of them may hold a password.
func (h *host) lookupEnv(name string) (string, bool) {
	f := h.worker.flow
	list, _ := f.engine.opt.LookupEnv(exposeVariable)
	if name == "HOSTNAME" || slices.Contains(strings.Fields(strings.ReplaceAll(list, ",", " ")), name) {
		return f.engine.opt.LookupEnv(name)
	}
	f.logf(zerolog.WarnLevel, h.node, "getenv(%.100q) returns NULL, because %s does not list the variable", name, exposeVariable)
	return "", false
}

// isTrusted reports whether a queue manager acts on the messages of a queue. A sender must not choose such a destination.
func (e *Engine) isTrusted(d destination) bool {
	if d.manager != "" && d.manager != e.qm.Name() && e.queueAttr(d.manager, "RQMNAME") != e.qm.Name() {
		return isSystemQueue(d.queue) // local definitions do not apply
	}
	names := []string{d.queue, e.baseQueue(d.queue), e.queueAttr(d.queue, "RNAME")}
	return slices.ContainsFunc(names, isSystemQueue) || e.queueAttr(d.queue, "USAGE") == "XMITQ"
}

func isSystemQueue(name string) bool {
	return strings.HasPrefix(name, "SYSTEM.") && name != "SYSTEM.DEFAULT.LOCAL.QUEUE" && name != "SYSTEM.DEAD.LETTER.QUEUE"
}
