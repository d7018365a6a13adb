package flow

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth/replymark"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Flows connect as the queue manager. This file limits what a flow, a message or a module can reach.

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

// authority is the open option that applies the flow's USERID.
func (f *flow) authority() int32 {
	return either[int32](f.user != "", mqi.MQOO_ALTERNATE_USER_AUTHORITY, 0)
}

// probe opens and closes a destination with the flow's authority. The put itself is the queue manager's, so that the
// user needs no authority to pass on context.
func (w *worker) probe(od *mqi.OD, options int32) error {
	s := w.session
	if err := s.connect(); err != nil {
		return err
	}
	od.Version, od.AlternateUserID, od.DynamicQName = mqi.MQOD_VERSION_4, s.user, "" // a model queue must fail
	var h qmgr.Handle
	err := w.outlast(func() (err error) {
		h, err = s.conn.Open(s.ctx, od, mqi.MQOO_OUTPUT|options|w.flow.authority())
		return err
	})
	if err != nil {
		return w.catchable(2667, err)
	}
	return s.conn.Close(s.ctx, h, mqi.MQCO_NONE)
}

// checkDestination applies USERID. A destination that a message has chosen must also not resolve to a queue whose
// messages a queue manager acts on, or be a local reply queue that is closed to the request's sender.
func (w *worker) checkDestination(d destination, md *mqi.MD, chosen bool) error {
	if !chosen && w.flow.user == "" {
		return nil
	}
	od := mqi.DefaultOD()
	od.ObjectName, od.ObjectQMgrName = d.queue, d.manager
	if err := w.probe(&od, mqi.MQOO_BIND_NOT_FIXED); err != nil || !chosen {
		return err
	}
	isLocal := od.UnknownDestCount == 0 || od.ResolvedQMgrName == "" || od.ResolvedQMgrName == w.flow.engine.qm.Name()
	if isSystemQueue(d.queue) || isSystemQueue(od.ResolvedQName) || isLocal && w.flow.engine.queueAttr(od.ResolvedQName, "USAGE") == "XMITQ" {
		return fmt.Errorf("a message cannot direct a flow to %s, which is or leads to a system or transmission queue", d.queue)
	}
	if isLocal && w.flow.engine.qm.IsInitiationQueue(od.ResolvedQName) {
		return fmt.Errorf("a message cannot direct a flow to %s, which is or leads to an initiation queue", d.queue)
	}
	if mark := replymark.For(d.queue); isLocal && (mark == w.inputIdentity || mark == md.ApplIdentityData) {
		return fmt.Errorf("the request's sender has neither GET nor PUT authority on its reply queue %s; grant one, and send it again",
			d.queue)
	}
	return nil
}

// placeOf describes an error for someone who may not read the message that caused it.
func placeOf(n *node, err error) string {
	text := "node " + n.title() + " failed"
	if e, ok := errors.AsType[*esql.Exception](err); ok {
		if e.Line > 0 {
			text += fmt.Sprintf(" at %s:%d:%d", e.File, e.Line, e.Col)
		}
		if e.Number != 0 {
			text += fmt.Sprintf(" with BIP%d", e.Number)
		}
	} else if h, ok := errors.AsType[*esql.Halt](err); ok {
		text += ": " + h.Error()
	}
	return text
}

func isSystemQueue(name string) bool {
	return strings.HasPrefix(name, "SYSTEM.") && name != "SYSTEM.DEFAULT.LOCAL.QUEUE" && name != "SYSTEM.DEAD.LETTER.QUEUE"
}
