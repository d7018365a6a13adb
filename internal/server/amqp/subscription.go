package amqp

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub/selector"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

// maxTimeout, in seconds, is the longest EXPIRY of a subscription.
const maxTimeout = 99_999_999

// subscription is a consumer's subscription. Its handle is 0 if the consumer reads a queue.
type subscription struct {
	handle  qmgr.Handle
	name    string // blank unless it is durable
	timeout uint32 // seconds for which it outlives its link; 0 for ever

	skipOrigin string // the link discards publications with this origin, because the selector lacks no-local
}

// subscriptionOwner is stored in the USERDATA of a durable subscription.
type subscriptionOwner struct {
	channel  string
	timeout  uint32
	clientID string
}

func (o subscriptionOwner) String() string {
	return fmt.Sprintf("%s %s %d %s", channelType, o.channel, o.timeout, o.clientID)
}

func ownerOf(d *objdef.Def) (o subscriptionOwner, ok bool) {
	words := strings.SplitN(d.Get("USERDATA"), " ", 4)
	if len(words) < 3 || words[0] != channelType {
		return o, false
	}
	timeout, err := strconv.ParseUint(words[2], 10, 32)
	return subscriptionOwner{words[1], uint32(min(timeout, maxTimeout)), strings.Join(words[3:], "")}, err == nil
}

func subscriptionName(clientID, link string) string { return clientID + ":" + link }

// Qpid JMS asks for a shared subscription with these capabilities of a source. A global one does not belong to a client id.
const (
	capabilityShared = "shared"
	capabilityGlobal = "global"
)

// sharedName returns the name of a shared subscription. What follows a bar in the link's name only tells links apart.
func (c *conn) sharedName(link string, durable, global bool) string {
	name, _, _ := strings.Cut(link, "|")
	if !durable {
		name += "|volatile"
	}
	if global {
		return subscriptionName("", name+"|global")
	}
	return subscriptionName(c.ClientID, name)
}

// storedSource describes a durable subscription for a client that attaches without a source.
func (c *conn) storedSource(a *codec.Attach) (*codec.Terminus, error) {
	name, global := subscriptionName(c.ClientID, a.Name), slices.Contains(a.Desired, capabilityGlobal)
	if global {
		name = c.sharedName(a.Name, true, true)
	}
	d := c.e.lookup(objdef.ClassSub, name)
	if d == nil {
		return nil, reasonError(mqi.MQRC_NO_SUBSCRIPTION)
	}
	owner, ok := ownerOf(d)
	if !ok || d.Get("SUBUSER") != c.User.User {
		return nil, reasonError(mqi.MQRC_IDENTITY_MISMATCH)
	}
	t := &codec.Terminus{Address: d.Get("TOPICSTR"), Capabilities: []string{"topic"}, Durable: 1, ExpiryPolicy: "never",
		Timeout: owner.timeout}
	if d.SubExtra().Shared {
		t.Capabilities = append(t.Capabilities, capabilityShared)
	}
	if global {
		t.Capabilities = append(t.Capabilities, capabilityGlobal)
	}
	setFilters(t, d.Get("SELECTOR"))
	return t, nil
}

// subscribe creates or resumes the link's subscription. A durable one is replaced if its topic or selector differs.
func (l *consumer) subscribe(link string, source *codec.Terminus) (err error) {
	c := l.s.c
	sd := mqi.DefaultSD()
	sd.Options = mqi.MQSO_CREATE | mqi.MQSO_MANAGED | mqi.MQSO_WILDCARD_TOPIC
	sd.ObjectName, sd.ObjectString, sd.Shared = c.topicRoot(), source.Address, slices.Contains(source.Capabilities, capabilityShared)
	durable, global := source.ExpiryPolicy == "never" || source.Timeout > 0, slices.Contains(source.Capabilities, capabilityGlobal)
	if sd.Shared && (source.Timeout > 0 || source.NoLocal) {
		return codec.Errorf(codec.NotImplemented, "a shared subscription cannot have a timeout or no-local")
	}
	if err := c.checkTemporaryTopic(source.Address, true); err != nil {
		return err
	}
	if sd.SelectionString, err = c.subscriptionSelector(source, durable); err != nil {
		return err
	}
	var sub subscription
	switch {
	case sd.Shared:
		owner := subscriptionOwner{channel: c.Channel.Name}
		if !global {
			owner.clientID = c.ClientID
		}
		sd.Options |= mqi.MQSO_ALTER | mqi.MQSO_FIXED_USERID
		if sd.SubName = c.sharedName(link, durable, global); durable {
			sd.Options, sd.SubUserData, sub.name, source.Durable = sd.Options|mqi.MQSO_DURABLE, owner.String(), sd.SubName, 1
		}
	case durable:
		if source.Timeout, source.Durable = min(source.Timeout, maxTimeout), 1; source.Timeout > 0 {
			source.ExpiryPolicy = "link-detach"
		}
		sub = subscription{name: subscriptionName(c.ClientID, link), timeout: source.Timeout}
		sd.Options |= mqi.MQSO_DURABLE | mqi.MQSO_ALTER | mqi.MQSO_FIXED_USERID
		sd.SubName, sd.SubUserData = sub.name, subscriptionOwner{c.Channel.Name, sub.timeout, c.ClientID}.String()
		c.e.stealSubscription(sub.name, c.User.User)
	}
	// Earlier releases stored the selector as it was sent, and without no-local. Replacing the subscription would lose messages.
	if d := c.e.lookup(objdef.ClassSub, sub.name); d != nil && selector.FromAMQP(d.Get("SELECTOR")) == source.Selector {
		if sd.SelectionString = d.Get("SELECTOR"); source.NoLocal {
			sub.skipOrigin = c.clientOrigin()
		}
	}
	attempt := sd
	l.node.handle, sub.handle, err = l.mq.Subscribe(c.Ctx, &attempt, 0)
	if rc := reason(err); rc == mqi.MQRC_TOPIC_NOT_ALTERABLE || rc == mqi.MQRC_SELECTOR_NOT_ALTERABLE {
		if err = l.replaceSubscription(sd); err == nil {
			l.node.handle, sub.handle, err = l.mq.Subscribe(c.Ctx, &sd, 0)
		} else if reason(err) == mqi.MQRC_SUBSCRIPTION_IN_USE {
			err = mismatchInUse(rc)
		}
	}
	if l.subscription = sub; err == nil && sub.name != "" && !sd.Shared {
		c.e.locked(func() { c.e.subscribers[sub.name] = l })
	}
	return err
}

// mismatchInUse says why a link cannot join a shared subscription. rc is the reason why it could not be altered.
func mismatchInUse(rc mqi.RC) error {
	differs, err := "topic", reasonError(mqi.MQRC_SUBSCRIPTION_IN_USE)
	if rc == mqi.MQRC_SELECTOR_NOT_ALTERABLE {
		differs = "selector"
	}
	err.Description += ": the subscription has a different " + differs + ", and cannot be replaced while another link uses it"
	return err
}

// replaceSubscription removes the subscription that sd names, once a trial has shown that the new one is allowed.
func (l *consumer) replaceSubscription(sd mqi.SD) error {
	subscribeAndRemove := func(sd mqi.SD) error {
		queue, sub, err := l.mq.Subscribe(l.s.c.Ctx, &sd, 0)
		if err != nil {
			return err
		}
		node{handle: queue}.close(l.mq)
		return l.mq.Close(context.Background(), sub, mqi.MQCO_REMOVE_SUB)
	}
	trial, old := sd, mqi.DefaultSD()
	trial.SubName, trial.Shared, trial.Options = "", false, sd.Options&^(mqi.MQSO_DURABLE|mqi.MQSO_ALTER)|mqi.MQSO_NEW_PUBLICATIONS_ONLY
	old.SubName, old.Options = sd.SubName, mqi.MQSO_RESUME|mqi.MQSO_MANAGED
	if err := subscribeAndRemove(trial); err != nil {
		return err
	}
	return subscribeAndRemove(old)
}

// stealSubscription ends the same user's earlier link to a subscription, whose client may have gone unnoticed.
func (e *Engine) stealSubscription(name, user string) {
	var earlier *consumer
	if e.locked(func() { earlier = e.subscribers[name] }); earlier != nil && earlier.s.c.User.User == user {
		earlier.stop(ending{detach: true, err: codec.Errorf(codec.LinkStolen, "the subscription was resumed by another link")})
	}
}

func (e *Engine) forgetSubscriber(l *consumer) {
	e.locked(func() {
		if e.subscribers[l.subscription.name] == l {
			delete(e.subscribers, l.subscription.name)
		}
	})
}

// unsubscribe closes the subscription. A durable one is deleted if the client has closed the link and gave no timeout.
func (l *consumer) unsubscribe(closed bool) error {
	sub, options := l.subscription, int32(mqi.MQCO_NONE)
	switch {
	case sub.handle == 0:
		return nil
	case sub.timeout > 0:
		l.s.c.e.startTimeout(sub.name, sub.timeout)
	case sub.name != "" && closed:
		options = mqi.MQCO_REMOVE_SUB
	}
	return l.mq.Close(context.Background(), sub.handle, options)
}

func (e *Engine) startTimeout(name string, seconds uint32) {
	if err := e.changeSubscription(changelog.Actor{}, "ALTER", name, fmt.Sprintf("EXPIRY(%d)", 10*seconds)); err != nil {
		e.qm.Log().Warn().Err(err).Msg("the timeout of an AMQP subscription could not be started")
	}
}

// resumeTimeouts starts the timeouts of the subscriptions that had a link when the queue manager was killed.
func (e *Engine) resumeTimeouts() {
	for _, d := range e.qm.Definitions("*", objdef.ClassSub) {
		if owner, ok := ownerOf(d); ok && owner.timeout > 0 && d.SubExtra().Expires == 0 {
			e.startTimeout(d.Name, owner.timeout)
		}
	}
}

// changeSubscription runs a command on a subscription as the queue manager. It uses SUBID, because the client chose the name.
func (e *Engine) changeSubscription(by changelog.Actor, verb, name, attributes string) error {
	d := e.lookup(objdef.ClassSub, name)
	if d == nil {
		return nil
	}
	c, err := mqsc.ParseCommand(fmt.Sprintf("%s SUB SUBID(%s) %s", verb, d.Get("SUBID"), attributes))
	if err != nil {
		return err
	}
	if r := executor.For(e.qm).Execute(changelog.WithActor(context.Background(), by), c, auth.System(e.opt.User)); r.Failed() {
		return mqi.E(verb+" SUB", name, mqi.RC(r.RC))
	}
	return nil
}
