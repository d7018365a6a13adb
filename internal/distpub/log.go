package distpub

import (
	"fmt"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/obs"
)

// Identifiers of log entries; docs/hierarchies.md lists them.
const (
	msgQueueUnavailable  = "AMQ5810E"
	msgCompat            = "AMQ5819E"
	msgUnreachable       = "AMQ5821E"
	msgRefused           = "AMQ5822E"
	msgProxyFailed       = "AMQ5826E"
	msgPublicationFailed = "AMQ5856E"
	msgControlFailed     = "AMQ5857E"
	msgDiscarded         = "AMQ5866W"
	msgDeadLettered      = "AMQ5882E"
	msgNotDeadLettered   = "AMQ5883E"
)

// logger limits the rate of entries with the same identifier and subject.
type logger struct {
	out     *zerolog.Logger
	repeats *obs.Repeats
}

func (l logger) errorf(id, subject, format string, args ...any) {
	l.logf(zerolog.ErrorLevel, id, subject, format, args...)
}

func (l logger) logf(level zerolog.Level, id, subject, format string, args ...any) {
	entry := func() *zerolog.Event { return l.out.WithLevel(level).Str(obs.FieldAMQ, id) }
	if l.repeats.Allow(id+subject, func(n int) { entry().Msgf("%d more entries about %s were suppressed", n, subject) }) {
		entry().Msgf(format, args...)
	}
}

func describe(rc mqi.RC) string { return fmt.Sprintf("reason %d (%s)", int32(rc), rc.Name()) }

// repair is the corrective action for a queue that fails with rc.
func repair(queue string, rc mqi.RC) string {
	switch rc {
	case mqi.MQRC_GET_INHIBITED:
		return "Run ALTER QLOCAL(" + queue + ") GET(ENABLED)"
	case mqi.MQRC_PUT_INHIBITED:
		return "Run ALTER QLOCAL(" + queue + ") PUT(ENABLED)"
	case mqi.MQRC_Q_FULL:
		return "Run ALTER QLOCAL(" + queue + ") MAXDEPTH(999999999)"
	case mqi.MQRC_UNKNOWN_OBJECT_NAME, mqi.MQRC_Q_DELETED:
		return "Run DEFINE QLOCAL(" + queue + ") DEFPSIST(YES) MAXDEPTH(999999999)"
	case mqi.MQRC_OBJECT_IN_USE:
		return "End the application that DISPLAY QSTATUS(" + queue + ") TYPE(HANDLE) shows"
	case mqi.MQRC_OBJECT_DAMAGED, mqi.MQRC_Q_TYPE_ERROR:
		return "Delete " + queue + " and define it again as a local queue"
	case mqi.MQRC_FORMAT_ERROR:
		return "Run CLEAR QLOCAL(" + queue + ")"
	}
	return "Correct the cause"
}

func (l logger) queueUnavailable(queue string, rc mqi.RC) {
	l.errorf(msgQueueUnavailable, queue, "distributed publish/subscribe cannot use queue %s: %s. Messages may build up here "+
		"or on connected queue managers. %s", queue, describe(rc), repair(queue, rc))
}

func (l logger) notDeadLettered(queue string, m *message, cause, failure error, outcome string) {
	l.errorf(msgNotDeadLettered, queue, "message %X on %s cannot be processed (%v) or dead-lettered (%v), so it %s. "+
		"Set DEADQ to a usable queue", m.md.MsgID[:], queue, cause, failure, outcome)
}
