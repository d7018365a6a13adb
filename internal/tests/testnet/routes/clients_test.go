package routes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

const (
	mqClient    = "mq"
	amqpClient  = "AMQP"
	restClient  = "REST"
	jmsClient   = "JMS"
	delayClient = "SPI PUT"
)

// goClients are the clients that need no Java. Package mq has twice the weight, because it can set and see the most.
var goClients = []string{mqClient, mqClient, amqpClient, restClient}

const classpathVariable = "QMGRD_JMS_CLASSPATH"

func clientNames() []string {
	if os.Getenv(classpathVariable) != "" {
		return append([]string{jmsClient, jmsClient}, goClients...)
	}
	return goClients
}

// view is what a receiver sees of a message, by the names of the MQMD's fields and of the properties.
type view map[string]string

// client sends and receives by one protocol.
type client interface {
	send(s *site, queue string, m *message) error
	// receive takes a message that is on the queue. With reply it also answers to the address that it sees.
	receive(s *site, queue string, reply bool) (view, error)
}

func newClients(t *testing.T) map[string]client {
	all := map[string]client{mqClient: goClient{}, delayClient: spiClient{}, restClient: httpClient{}, amqpClient: amqpPeer{}}
	if classpath := os.Getenv(classpathVariable); classpath != "" {
		all[jmsClient] = startJMS(t, classpath)
	}
	return all
}

// replyText is the body of every reply.
const replyText = "the reply"

// goClient is package mq.
type goClient struct{}

func (goClient) send(s *site, queue string, m *message) error {
	out := m.Message
	for _, p := range m.properties {
		if err := out.Properties.Set(p.name, p.value); err != nil {
			return err
		}
	}
	return s.connection().Put1(context.Background(), queue, &out, mq.PutOptions{Flags: mqi.MQPMO_SET_ALL_CONTEXT})
}

// get returns the next message of a queue, or nil.
func get(s *site, queue string, wait time.Duration) (*mq.Message, error) {
	ctx := context.Background()
	q, err := s.connection().Open(ctx, queue, mq.InputShared)
	if err != nil {
		return nil, err
	}
	defer q.Close(ctx)
	m, err := q.Get(ctx, mq.GetOptions{Wait: wait, Properties: true})
	if errors.Is(err, mq.NoMsgAvailable) && wait == 0 {
		return nil, nil
	}
	return m, err
}

func (goClient) receive(s *site, queue string, reply bool) (view, error) {
	m, err := get(s, queue, testnet.Timeout)
	if err != nil {
		return nil, err
	}
	v := view{}
	for name, value := range map[string]any{"Body": m.Body, "Format": m.Format, "CodedCharSetId": m.CCSID, "Encoding": m.Encoding,
		"MsgType": m.Type, "Persistence": m.Persistence, "Priority": m.Priority, "Expiry": m.Expiry.Milliseconds(), "MsgId": m.MsgID,
		"CorrelId": m.CorrelID, "GroupId": m.GroupID, "MsgSeqNumber": m.Seq, "Offset": m.Offset, "MsgFlags": m.Flags,
		"OriginalLength": m.OriginalLength, "ReplyToQ": m.ReplyTo, "ReplyToQMgr": m.ReplyToQMgr, "Report": m.Report, "Feedback": m.Feedback,
		"UserIdentifier": m.User, "AccountingToken": m.AccountingToken, "ApplIdentityData": m.ApplIdentity, "PutApplType": m.ApplType,
		"PutApplName": m.Appl, "PutTime": m.PutTime, "ApplOriginData": m.ApplOrigin, "BackoutCount": m.BackoutCount} {
		v[name] = fmt.Sprint(value)
	}
	v["Body"] = string(m.Body)
	for name, value := range m.Properties.All() {
		if name == "mq_amqp.Sections" { // the AMQP client encodes its maps in any order
			value = slices.Sorted(slices.Values(value.([]byte)))
		}
		v[name] += fmt.Sprintf("%T %v;", value, value) // a name can occur twice
	}
	if reply {
		err = replyByMQI(s, m.ReplyTo, m.ReplyToQMgr)
	}
	return v, err
}

func replyByMQI(s *site, queue, manager string) error {
	ctx := context.Background()
	q, err := s.connection().OpenWith(ctx, queue, mq.Output, mq.OpenOptions{QueueManager: manager})
	if err != nil {
		return err
	}
	defer q.Close(ctx)
	m := mq.NewText(replyText)
	m.Persistence = mq.Persistent
	return q.Put(ctx, m, mq.PutOptions{})
}

// httpClient uses the REST messaging API.
type httpClient struct{}

// request sends a request to the admin socket. Any status but 2xx is an error.
func request(s *site, method, path string, header http.Header, body string) (http.Header, string, error) {
	req, err := http.NewRequest(method, "http://qmgrd"+path, strings.NewReader(body))
	if err != nil {
		return nil, "", err
	}
	if header != nil {
		req.Header = header
	}
	req.Header.Set("ibm-mq-rest-csrf-token", "test")
	resp, err := s.HTTP().Do(req)
	if err != nil {
		return nil, "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode/100 != 2 {
		err = fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, text)
	}
	return resp.Header, string(text), err
}

func messagePath(s *site, queue string) string {
	return "/ibmmq/rest/v3/messaging/qmgr/" + s.Name + "/queue/" + queue + "/message"
}

// typeName returns the name of a property's type in REST and JMS, or "" if they do not have it.
func typeName(value any) string {
	return map[string]string{"string": "string", "bool": "boolean", "int8": "byte", "int16": "short", "int32": "integer", "int64": "long",
		"float32": "float", "float64": "double"}[fmt.Sprintf("%T", value)]
}

func (httpClient) send(s *site, queue string, m *message) error {
	h := http.Header{}
	h.Set("Content-Type", "text/plain;charset=utf-8")
	h.Set("ibm-mq-md-persistence", map[bool]string{true: "persistent", false: "nonPersistent"}[m.Persistence == mq.Persistent])
	h.Set("ibm-mq-md-priority", strconv.Itoa(m.Priority))
	h.Set("ibm-mq-md-replyTo", m.ReplyTo)
	if m.Expiry > 0 {
		h.Set("ibm-mq-md-expiry", fmt.Sprint(m.Expiry.Milliseconds()))
	}
	if m.CorrelID != (mq.ID{}) {
		h.Set("ibm-mq-md-correlationId", fmt.Sprintf("ID:%x", m.CorrelID))
	}
	for _, p := range m.properties {
		if text, ok := p.value.(string); ok {
			h.Add("ibm-mq-usr", fmt.Sprintf("%s;%q;string", p.name, text))
		} else if name := typeName(p.value); name != "" {
			h.Add("ibm-mq-usr", fmt.Sprintf("%s;%v;%s", p.name, p.value, name))
		}
	}
	_, _, err := request(s, http.MethodPost, messagePath(s, queue), h, m.text)
	return err
}

func (httpClient) receive(s *site, queue string, reply bool) (view, error) {
	h, body, err := request(s, http.MethodDelete, messagePath(s, queue)+"?wait=60000", nil, "")
	if err != nil {
		return nil, err
	}
	v := view{"Body": body, "MsgId": h.Get("ibm-mq-md-messageId"), "CorrelId": h.Get("ibm-mq-md-correlationId"),
		"Expiry": strings.Replace(h.Get("ibm-mq-md-expiry"), "unlimited", "0", 1), "Persistence": h.Get("ibm-mq-md-persistence"),
		"Priority": h.Get("ibm-mq-md-priority")}
	v["ReplyToQ"], v["ReplyToQMgr"], _ = strings.Cut(h.Get("ibm-mq-md-replyTo"), "@")
	for _, p := range h.Values("ibm-mq-usr") {
		name, value, _ := strings.Cut(p, ";")
		v[name] += value
	}
	if reply {
		err = replyByMQI(s, v["ReplyToQ"], v["ReplyToQMgr"])
	}
	return v, err
}
