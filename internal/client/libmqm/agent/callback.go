package agent

import (
	"cmp"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/client"
	"github.com/qmgrd/qmgrd/internal/client/libmqm/abi"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// callbacks are the functions that a program has registered on a connection.
type callbacks struct {
	consumers []*callback // the next to be served comes first
	handler   *callback
	ctlo      abi.MQCTLO // of the last start or resumption

	running       *dispatcher // nil while the connection is stopped
	waitSuspended bool        // a callback has ended MQOP_START_WAIT with MQOP_SUSPEND
}

// callback is a message consumer or the event handler.
type callback struct {
	cbd     abi.MQCBD
	get     getting // its object is nil for the event handler
	state   int32   // MQCS_*
	started bool    // it is due a stop call
	toldEnd bool
	gone    bool

	probe     *client.Link // on which the queue manager will report its next message; nil if it should get now
	announced *client.Link // on which the queue manager knows of it
	timeout   time.Time    // when it gets MQRC_NO_MSG_AVAILABLE; zero for never
}

func (k *callback) suspended() bool {
	return k.state == mqi.MQCS_SUSPENDED || k.state == mqi.MQCS_SUSPENDED_USER_ACTION
}

func (c *callbacks) consumerOf(o *object) *callback {
	for _, k := range c.consumers {
		if k.get.object == o {
			return k
		}
	}
	return nil
}

// registered returns a copy, because each callback may register and deregister others.
func (c *callbacks) registered() []*callback {
	all := slices.Clone(c.consumers)
	if c.handler != nil {
		all = append(all, c.handler)
	}
	return all
}

// manageCallback serves MQCB.
func (c *connection) manageCallback(r *request) error {
	operation, o, cbd := r.int(), c.objects[r.int()], abi.DefaultMQCBD()
	described := r.structure(&cbd).present
	k := c.consumerOf(o)
	switch {
	case !described && operation&mqi.MQOP_REGISTER != 0:
		return failure(mqi.MQRC_CBD_ERROR)
	case cbd.CallbackType == mqi.MQCBT_EVENT_HANDLER:
		k, o = c.handler, nil
	case cbd.CallbackType != mqi.MQCBT_MESSAGE_CONSUMER:
		return failure(mqi.MQRC_CALLBACK_TYPE_ERROR)
	case o == nil:
		return failure(mqi.MQRC_HOBJ_ERROR)
	}
	switch {
	case operation&^mqi.MQOP_SUSPEND == mqi.MQOP_REGISTER:
		fresh := &callback{cbd: cbd, get: getting{object: o, md: fullMD(), gmo: abi.DefaultMQGMO()}}
		md := r.structure(&fresh.get.md)
		r.structure(&fresh.get.gmo)
		if !md.present {
			_ = c.agent.messages.describeGet(c.hconn, &fresh.get) // a consumer needs no handle, and its gets refuse a wrong one
		}
		if operation&mqi.MQOP_SUSPEND != 0 {
			fresh.state = mqi.MQCS_SUSPENDED
		}
		return c.register(r, fresh, k)
	case operation != mqi.MQOP_DEREGISTER && operation != mqi.MQOP_SUSPEND && operation != mqi.MQOP_RESUME:
		return failure(mqi.MQRC_OPERATION_ERROR)
	case k == nil:
		return failure(mqi.MQRC_CALLBACK_NOT_REGISTERED)
	case operation == mqi.MQOP_DEREGISTER:
		c.deregister(r, k)
	case operation == mqi.MQOP_SUSPEND:
		k.state = mqi.MQCS_SUSPENDED
	case k.suspended():
		k.state, k.probe = mqi.MQCS_NONE, nil
		k.restartTimeout()
	}
	return nil
}

func (c *connection) checkCallback(k *callback) error {
	const known = mqi.MQCBDO_START_CALL | mqi.MQCBDO_STOP_CALL | mqi.MQCBDO_REGISTER_CALL | mqi.MQCBDO_DEREGISTER_CALL |
		mqi.MQCBDO_EVENT_CALL | mqi.MQCBDO_MC_EVENT_CALL | mqi.MQCBDO_FAIL_IF_QUIESCING
	const cursor = mqi.MQGMO_MSG_UNDER_CURSOR | mqi.MQGMO_BROWSE_MSG_UNDER_CURSOR | mqi.MQGMO_UNLOCK |
		mqi.MQGMO_UNMARK_BROWSE_CO_OP | mqi.MQGMO_UNMARK_BROWSE_HANDLE
	g := &k.get
	switch {
	case k.cbd.Options&^known != 0:
		return failure(mqi.MQRC_CBD_OPTIONS_ERROR)
	case k.cbd.CallbackFunction == 0, text(k.cbd.CallbackName[:]) != "": // the library loads no modules
		return failure(mqi.MQRC_CALLBACK_ROUTINE_ERROR)
	case k.cbd.Options&mqi.MQCBDO_FAIL_IF_QUIESCING != 0 && c.quiescing():
		return failure(mqi.MQRC_Q_MGR_QUIESCING)
	case g.object == nil:
		return nil
	case k.cbd.MaxMsgLength < mqi.MQCBD_FULL_MSG_LENGTH:
		return failure(mqi.MQRC_MAX_MSG_LENGTH_ERROR)
	case g.asks(cursor):
		return failure(mqi.MQRC_OPTIONS_ERROR)
	case g.asks(mqi.MQGMO_WAIT) && g.gmo.WaitInterval < mqi.MQWI_UNLIMITED:
		return failure(mqi.MQRC_WAIT_INTERVAL_ERROR)
	case g.asks(browseOptions) && g.object.options&mqi.MQOO_BROWSE == 0:
		return failure(mqi.MQRC_NOT_OPEN_FOR_BROWSE)
	case !g.asks(browseOptions) && g.object.options&inputOptions == 0:
		return failure(mqi.MQRC_NOT_OPEN_FOR_INPUT)
	}
	_, err := c.agent.messages.forGet(c.hconn, &g.gmo)
	return cmp.Or(err, c.checkUnit(false, g.asks(mqi.MQGMO_LOGICAL_ORDER)))
}

// register adds k. It replaces old, unless that is nil, without control calls.
func (c *connection) register(r *request, k, old *callback) error {
	if err := c.checkCallback(k); err != nil {
		return err
	}
	if old != nil {
		c.remove(old)
		k.started = old.started
		k.restartTimeout()
	}
	if k.get.object == nil {
		c.handler = k
	} else {
		c.consumers = append(c.consumers, k)
		c.announce(k)
	}
	if old == nil {
		c.controlCall(r, k, mqi.MQCBDO_REGISTER_CALL, mqi.MQCBCT_REGISTER_CALL)
	}
	return nil
}

func (c *callbacks) remove(k *callback) {
	if c.running != nil && c.running.ifLost.callback == k {
		_ = c.running.setIfLost(nil) // the program may now free its area; an error means that the program has ended
	}
	if k.gone = true; c.handler == k {
		c.handler = nil
	}
	c.consumers = slices.DeleteFunc(c.consumers, func(x *callback) bool { return x == k })
}

func (c *connection) deregister(r *request, k *callback) {
	if k.gone {
		return
	}
	c.remove(k)
	if k.announced == c.core.Link {
		c.notify(k.get.object.Hobj, wire.NoteQState, 0)
		c.bell().forget(k.get.object.Hobj)
	}
	c.stopCall(r, k)
	c.controlCall(r, k, mqi.MQCBDO_DEREGISTER_CALL, mqi.MQCBCT_DEREGISTER_CALL)
}

func (c *connection) stopCall(r *request, k *callback) {
	if k.started {
		k.started, k.probe = false, nil
		c.controlCall(r, k, mqi.MQCBDO_STOP_CALL, mqi.MQCBCT_STOP_CALL)
	}
}

// controlCall calls k if it has registered with the option.
func (c *connection) controlCall(r *request, k *callback, option, callType int32) {
	if k.cbd.Options&option != 0 {
		c.invoke(r, k, c.invocation(k, callType, nil))
	}
}

func (c *connection) event(r *request, k *callback, event error) {
	if k != nil && !k.gone {
		c.invoke(r, k, c.invocation(k, mqi.MQCBCT_EVENT_CALL, event))
	}
}

// reportEnd tells the event handler and the started consumers, once, that the connection is lost for good.
func (c *connection) reportEnd(r *request) {
	for _, k := range c.registered() {
		if !k.toldEnd && (k.started || k == c.handler) {
			k.toldEnd, k.state = true, mqi.MQCS_STOPPED
			c.event(r, k, c.health())
		}
	}
}

func (c *connection) invocation(k *callback, callType int32, result error) *invocation {
	v := &invocation{function: k.cbd.CallbackFunction, context: abi.DefaultMQCBC(), md: k.get.md, gmo: k.get.gmo}
	cbc := &v.context
	cbc.Version, cbc.CallType, cbc.State, cbc.Hobj = mqi.MQCBC_VERSION_2, callType, k.state, mqi.MQHO_NONE
	cbc.CallbackArea, cbc.ConnectionArea = k.cbd.CallbackArea, c.ctlo.ConnectionArea
	cbc.CompCode, cbc.Reason = codes(result)
	if k.get.object != nil {
		cbc.Hobj = k.get.object.number
	}
	return v
}

// invoke runs a callback on the request's thread, from which it may call the MQI.
func (c *connection) invoke(r *request, k *callback, v *invocation) {
	c.gate.lend(func() { c.exchange(r, k, v) })
}

// exchange runs a callback, and keeps its changes to the two areas.
func (c *connection) exchange(r *request, k *callback, v *invocation) {
	before := v.context.ConnectionArea
	if r.channel.invoke(v) != nil { // the program has ended, so no more messages may be removed for it
		c.core.Close()
		return
	}
	if k.cbd.CallbackArea = v.context.CallbackArea; v.context.ConnectionArea != before {
		c.ctlo.ConnectionArea = v.context.ConnectionArea
	}
}
