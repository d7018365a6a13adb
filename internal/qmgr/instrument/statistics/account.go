package statistics

import (
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// stillConnected stands in for MQDISCONNECT_* in an interim accounting message.
const stillConnected = -1

// Application is a connection as accounting messages describe it.
type Application struct {
	ID                mqi.ID
	Name, User        string
	PID, TID          int
	Channel, ConnName string
	Options           int32 // MQCNO_*
	Connected         time.Time

	account *account // nil until something is counted
}

// account is what a connection has done since it began, or since its last accounting message.
type account struct {
	since       time.Time
	seq         int32
	countsCalls bool
	calls       counts
	queues      queueTable[queueCounts]
}

// override applies the connect options that ACCTCONO(ENABLED) allows. a may be nil.
func (a *Application) override(on *switches, accounted bool, enable, disable int32) bool {
	switch {
	case a == nil:
		return false
	case !on.acctOverride:
		return accounted
	}
	return a.Options&enable != 0 || accounted && a.Options&disable == 0
}

func (a *Application) accountsCalls(on *switches) bool {
	return a.override(on, on.acctMQI, mqi.MQCNO_ACCOUNTING_MQI_ENABLED, mqi.MQCNO_ACCOUNTING_MQI_DISABLED)
}

func (a *Application) accountsQueue(on *switches, acctQ string) bool {
	return on.acctQ != "NONE" &&
		a.override(on, switchedOn(on.acctQ, acctQ), mqi.MQCNO_ACCOUNTING_Q_ENABLED, mqi.MQCNO_ACCOUNTING_Q_DISABLED)
}

// count adds a call to the totals of the connection, of its queue, or both. The caller holds Collector.mu.
func (a *Application) count(call *Call, inTotals, onQueue bool, q Queue, now time.Time) *account {
	if a.account == nil {
		a.account = &account{since: a.Connected}
	}
	if inTotals {
		a.account.countsCalls = true
		a.account.calls.add(call)
	}
	if onQueue {
		counts := a.account.queues.of(q)
		switch counts.add(call); {
		case call.Kind == Open && counts.opened.IsZero():
			counts.opened = now
		case call.Kind == Close:
			counts.closed = now
		}
	}
	return a.account
}

// overdue reports whether the account has lasted for ACCTINT.
func (a *account) overdue(on *switches, now time.Time) bool {
	return now.Sub(a.since) >= time.Duration(objdef.NumAttr(on.def, "ACCTINT", 1800))*time.Second
}

// Disconnected counts the end of a connection and writes its accounting messages. how is an MQDISCONNECT_* value.
func (c *Collector) Disconnected(app *Application, how int32) {
	call := Call{Kind: Break}
	if how == mqi.MQDISCONNECT_NORMAL {
		call.Kind = Disconnect
	}
	if c.Count(app, nil, &call); app != nil {
		c.writeAccount(app, how)
	}
}

func (c *Collector) writeAccount(app *Application, how int32) {
	var a *account
	now := c.opt.Clock.Now()
	c.locked(func() {
		if a, app.account = app.account, nil; a != nil && how == stillConnected {
			app.account = &account{since: now, seq: a.seq + 1}
		}
	})
	if a == nil {
		return
	}
	head := append(c.intervalParams(a.since, now), app.params(a, how, now)...)
	if a.countsCalls {
		c.put(mqi.MQCFT_ACCOUNTING, mqi.MQCMD_ACCOUNTING_MQI, slices.Concat(head, a.calls.params(false)))
	}
	c.putQueues(mqi.MQCFT_ACCOUNTING, mqi.MQCMD_ACCOUNTING_Q, head, a.queues.groups(accountingOf))
}

// params say whose account it is.
func (app *Application) params(a *account, how int32, now time.Time) []mqi.CFParam {
	p := []mqi.CFParam{
		mqi.CFBytes(mqi.MQBACF_CONNECTION_ID, app.ID[:]),
		mqi.CFInt(mqi.MQIACF_SEQUENCE_NUMBER, a.seq),
		mqi.CFString(mqi.MQCACF_APPL_NAME, app.Name),
		mqi.CFInt(mqi.MQIACF_PROCESS_ID, int32(app.PID)), mqi.CFInt(mqi.MQIACF_THREAD_ID, int32(app.TID)),
		mqi.CFString(mqi.MQCACF_USER_IDENTIFIER, app.User),
		mqi.CFString(mqi.MQCAMO_CONN_DATE, objdef.MQDate(app.Connected)), mqi.CFString(mqi.MQCAMO_CONN_TIME, objdef.MQTime(app.Connected)),
	}
	if app.Channel != "" {
		p = append(p, mqi.CFString(mqi.MQCACH_CONNECTION_NAME, app.ConnName),
			mqi.CFString(mqi.MQCACH_CHANNEL_NAME, app.Channel))
	}
	if how != stillConnected {
		p = append(p, mqi.CFString(mqi.MQCAMO_DISC_DATE, objdef.MQDate(now)), mqi.CFString(mqi.MQCAMO_DISC_TIME, objdef.MQTime(now)),
			mqi.CFInt(mqi.MQIAMO_DISC_TYPE, how))
	}
	return p
}
