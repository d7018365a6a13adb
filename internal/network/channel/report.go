package channel

import (
	"fmt"
	"strconv"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// endpoint names a channel instance in log entries and events.
type endpoint struct {
	name, connName, xmitQ string
	partner               Partner
}

func (p endpoint) String() string {
	s := "channel " + p.name
	if p.partner.QMgr != "" {
		s += " with " + p.partner.QMgr
	}
	if p.connName != "" {
		s += " at " + p.connName
	}
	return s
}

func (p endpoint) event(reason mqi.RC, qualifier int32) mqi.Event {
	return mqi.Event{Reason: reason, Qualifier: qualifier, Channel: p.name, ConnName: p.connName, XmitQ: p.xmitQ}
}

// logf writes an entry about a channel. Repeats of a warning or error are summarized once a minute.
func (e *Engine) logf(p endpoint, id, format string, a ...any) {
	level := map[byte]zerolog.Level{'I': zerolog.InfoLevel, 'W': zerolog.WarnLevel, 'E': zerolog.ErrorLevel}[id[len(id)-1]]
	begin := func() *zerolog.Event {
		return e.log.WithLevel(level).Str(obs.FieldAMQ, id).Str("channel", p.name).Str("partner", p.partner.QMgr).Str("conname", p.connName)
	}
	key := id
	e.locked(func() {
		if ch := e.channels[p.name]; ch != nil { // callers choose the other names
			key += p.name + " " + decimal(ch.starts.Load())
		}
	})
	if level == zerolog.InfoLevel || e.repeats.Allow(key, func(left int) {
		begin().Int("left_out", left).Msgf("%v: %d more such entries in the last minute", p, left)
	}) {
		begin().Msgf("%v %s", p, fmt.Sprintf(format, a...))
	}
}

var tlsQualifiers = map[*kind]int32{tlsFailed: mqi.MQRQ_SSL_HANDSHAKE_ERROR, tlsCipher: mqi.MQRQ_SSL_CIPHER_SPEC_ERROR,
	tlsPeerName: mqi.MQRQ_SSL_PEER_NAME_ERROR, tlsNoCert: mqi.MQRQ_SSL_CLIENT_AUTH_ERROR}

// logEnd writes the one entry that says why a channel ended and what to do.
func (e *Engine) logEnd(p endpoint, f *failure) {
	if f.normal() {
		e.logf(p, f.id, "ended: %s", f.cause)
		return
	}
	e.logf(p, f.id, "failed: %s. %s", f.cause, f.remedy)
	if q := tlsQualifiers[f.kind]; q != 0 {
		e.qm.RaiseEvent(p.event(mqi.MQRC_CHANNEL_SSL_ERROR, q))
	}
}

// reportEnd logs the end of a connection and raises its event. qualifier applies to an abnormal end.
func (a *agent) reportEnd(f *failure, qualifier int32) {
	p := a.snapshot().endpoint
	a.e.logEnd(p, f)
	ev := p.event(mqi.MQRC_CHANNEL_STOPPED, mqi.MQRQ_CHANNEL_STOPPED_OK)
	switch {
	case f.kind == stoppedByUser:
		ev = p.event(mqi.MQRC_CHANNEL_STOPPED_BY_USER, mqi.MQRQ_CHANNEL_STOPPED_DISABLED)
	case !f.normal():
		a.ch.totals.failures.Add(1)
		if f.id != endedAbnormally.id { // alerts watch for this one identifier, whatever the cause
			a.e.logf(p, endedAbnormally.id, "ended abnormally; the preceding entry has the cause")
		}
		number, _ := strconv.ParseInt(f.id[3:7], 16, 32) // AMQ9202 is X'20009202'
		ev.Qualifier, ev.ErrorID, ev.AuxStrings[0] = qualifier, 0x20000000|int32(number), f.cause
	}
	a.e.qm.RaiseEvent(ev)
}
