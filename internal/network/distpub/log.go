package distpub

import (
	"fmt"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// Identifiers of log entries; docs/hierarchies.md and docs/reference/distributed-pubsub.md list them.
const (
	msgQueueUnavailable  = "AMQ5810E"
	msgCompat            = "AMQ5819E"
	msgStateLost         = "AMQ5820W"
	msgAwaited           = "AMQ5827I"
	msgResynchronized    = "AMQ5828W"
	msgOldNeighbor       = "AMQ5829W"
	msgRecovering        = "AMQ5830W"
	msgRecovered         = "AMQ5831I"
	msgRecoveryOverdue   = "AMQ5832W"
	msgProxyDeleted      = "AMQ5833W"
	msgRelationChanged   = "AMQ5834I"
	msgUnconfirmed       = "AMQ5835W"
	msgMissed            = "AMQ5838W"
	msgDoubled           = "AMQ5839W"
	msgUnreachable       = "AMQ5821E"
	msgRefused           = "AMQ5822E"
	msgProxyFailed       = "AMQ5826E"
	msgPublicationFailed = "AMQ5856E"
	msgControlFailed     = "AMQ5857E"
	msgClearStopped      = "AMQ5867W"
	msgNotRetained       = "AMQ5868W"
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

// eventf logs a change of state, which is never suppressed.
func (l logger) eventf(level zerolog.Level, id, format string, args ...any) {
	l.out.WithLevel(level).Str(obs.FieldAMQ, id).Msgf(format, args...)
}

func describe(rc mqi.RC) string { return fmt.Sprintf("reason %d (%s)", int32(rc), rc.Name()) }

func (l logger) queueUnavailable(queue string, rc mqi.RC) {
	l.errorf(msgQueueUnavailable, queue, "distributed publish/subscribe cannot use queue %s: %s. Messages may build up here "+
		"or on connected queue managers. %s", queue, describe(rc), objdef.Repair(queue, rc))
}

func (l logger) notDeadLettered(queue string, m *message, cause, failure error, outcome string) {
	l.errorf(msgNotDeadLettered, queue, "message %X on %s cannot be processed (%v) or dead-lettered (%v), so it %s. "+
		"Set DEADQ to a usable queue", m.MD.MsgID[:], queue, cause, failure, outcome)
}
