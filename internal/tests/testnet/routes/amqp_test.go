package routes

import (
	"context"
	"fmt"
	"reflect"

	"github.com/Azure/go-amqp"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// amqpPeer is an AMQP 1.0 client.
type amqpPeer struct{}

func withSession(s *site, fn func(context.Context, *amqp.Session) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), testnet.Timeout)
	defer cancel()
	conn, err := amqp.Dial(ctx, "amqp://"+s.amqpAddr, &amqp.ConnOptions{ContainerID: "routes"})
	if err != nil {
		return err
	}
	defer conn.Close()
	session, err := conn.NewSession(ctx, nil)
	if err != nil {
		return err
	}
	return fn(ctx, session)
}

func sendAMQP(ctx context.Context, session *amqp.Session, address string, m *amqp.Message) error {
	sender, err := session.NewSender(ctx, address, nil)
	if err != nil {
		return err
	}
	return sender.Send(ctx, m, nil)
}

func (amqpPeer) send(s *site, queue string, m *message) error {
	out := &amqp.Message{Value: m.text,
		Header:      &amqp.MessageHeader{Durable: m.Persistence == mq.Persistent, Priority: uint8(m.Priority), TTL: m.Expiry},
		Annotations: amqp.Annotations{"x-opt-origin": "shop"},
		Properties: &amqp.MessageProperties{MessageID: "order-1", Subject: new("order"), ContentType: new("text/plain"), GroupID: new("g1"),
			ReplyTo: &m.ReplyTo}}
	if m.CorrelID != (mq.ID{}) {
		out.Properties.CorrelationID = amqp.UUID(m.CorrelID[:16])
	}
	for _, p := range m.properties {
		if out.ApplicationProperties == nil {
			out.ApplicationProperties = map[string]any{}
		}
		out.ApplicationProperties[p.name] = p.value
	}
	return withSession(s, func(ctx context.Context, session *amqp.Session) error { return sendAMQP(ctx, session, queue, out) })
}

// amqpFields gives the fields of the properties section the names under which the manual lists them.
var amqpFields = map[string]string{"MessageID": "MsgId", "CorrelationID": "CorrelId", "To": "mqps.Top", "CreationTime": "PutTime"}

func (amqpPeer) receive(s *site, queue string, reply bool) (v view, err error) {
	err = withSession(s, func(ctx context.Context, session *amqp.Session) error {
		r, err := session.NewReceiver(ctx, queue, &amqp.ReceiverOptions{SettlementMode: amqp.ReceiverSettleModeSecond.Ptr()})
		if err != nil {
			return err
		}
		m, err := r.Receive(ctx, nil)
		if err != nil {
			return err
		}
		if err := r.AcceptMessage(ctx, m); err != nil {
			return err
		}
		if v = amqpView(m); !reply {
			return nil
		}
		return sendAMQP(ctx, session, *m.Properties.ReplyTo, &amqp.Message{Header: &amqp.MessageHeader{Durable: true}, Value: replyText})
	})
	return v, err
}

// amqpView leaves out reply-to, which names the queue manager only where that is needed. The reply tests it.
func amqpView(m *amqp.Message) view {
	v := view{"Body": string(m.GetData()), "Persistence": fmt.Sprint(m.Header.Durable), "Priority": fmt.Sprint(m.Header.Priority),
		"Expiry": fmt.Sprint(m.Header.TTL.Milliseconds()), "BackoutCount": fmt.Sprint(m.Header.DeliveryCount),
		"annotation": fmt.Sprint(m.Annotations["x-opt-origin"])}
	if m.Value != nil {
		v["Body"] = fmt.Sprint(m.Value)
	}
	for field, value := range reflect.ValueOf(m.Properties).Elem().Fields() {
		name := field.Name
		if alias, ok := amqpFields[name]; ok {
			name = alias
		}
		if !value.IsZero() && name != "ReplyTo" {
			v[name] = fmt.Sprintf("%T %[1]v", reflect.Indirect(value).Interface())
		}
	}
	for name, value := range m.ApplicationProperties {
		v[name] = fmt.Sprintf("%T %v", value, value)
	}
	return v
}
