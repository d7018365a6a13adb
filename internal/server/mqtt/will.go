package mqtt

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/wire/mqtt/packet"
)

// will is the message that is published when a client has gone without DISCONNECT.
type will struct {
	Topic      string  `json:"topic"`
	Payload    []byte  `json:"payload,omitempty"`
	QoS        byte    `json:"qos,omitempty"`
	Retain     bool    `json:"retain,omitempty"`
	Expiry     *uint32 `json:"expiry,omitempty"`
	Properties []byte  `json:"properties,omitempty"`
	Delay      uint32  `json:"delay,omitempty"` // seconds
	Due        int64   `json:"due,omitempty"`   // Unix milliseconds; 0 while the client is connected
	Admin      bool    `json:"admin,omitempty"` // its user was an administrator

	user *auth.Identity // nil after a restart
}

func newWill(hello *packet.Connect, user auth.Identity) *will {
	m := hello.Will
	if m == nil {
		return nil
	}
	w := &will{Topic: m.Topic, Payload: m.Payload, QoS: m.QoS, Retain: m.Retain, Properties: m.Properties, Delay: hello.WillDelay,
		Admin: user.Admin, user: &user}
	if m.Expires {
		w.Expiry = &m.Expiry
	}
	return w
}

// publishWill publishes the will, if there is one, with the authority that its user has now. If the queue manager is ending and
// cannot, the will stays for the next start.
func (s *session) publishWill() {
	w := s.Will
	if w == nil {
		return
	}
	if w.user == nil || w.Delay > 0 { // its groups may have changed
		s.e.qm.Access().AccountFor(context.Background(), s.User) // waits briefly for the directory, which ContextIdentity does not
		if now := s.e.qm.Access().ContextIdentity(s.User); w.user == nil || !now.GroupsUnknown {
			w.user, now.Admin = now, now.Admin && w.Admin
		}
	}
	withRecord := s.stored != nil && w.QoS > 0 // a nonpersistent will must not need disk space
	ctx, o := context.Background(), qmgr.ConnectOptions{ApplName: s.id, ApplDesc: "MQTT will", Channel: s.Channel,
		Caller: qmgr.CallerMQTTWill}
	mq, err := s.e.qm.Subscriptions().ConnectTopicClient(ctx, *w.user, o)
	if err == nil {
		defer disconnect(mq)
		m := packet.Message{Topic: w.Topic, Payload: w.Payload, QoS: w.QoS, Retain: w.Retain, Properties: w.Properties}
		if m.Expires = w.Expiry != nil; m.Expires {
			m.Expiry = *w.Expiry
		}
		err = failure(mq.Publish(ctx, nil, new(messageOf(&m, s.id, new([]byte))), withRecord))
	}
	if err == nil && withRecord {
		err = s.commitWithoutWill(mq)
	}
	if err != nil && s.e.ending.Load() {
		return
	}
	if s.Will = nil; err != nil {
		s.e.qm.Log().Warn().Str(obs.FieldAMQ, "AMQ9510E").Str("clientid", s.id).Err(err).Msgf("the will of MQTT client %q was not published", s.id)
	}
}

// commitWithoutWill commits the will together with the record that lacks it, so that a kill cannot repeat it.
func (s *session) commitWithoutWill(mq *qmgr.TopicClient) error {
	without := s.record
	without.Will = nil
	value, err := without.encode()
	if err == nil {
		err = mq.SetState(store.TableChannels, s.key(), value)
	}
	if err == nil {
		err = mq.Commit(context.Background())
	}
	if err == nil {
		s.stored = value
	}
	return err
}
