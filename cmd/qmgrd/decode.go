package main

// browse --decode, amqsevt and amqsmon: messages explained by package decode.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/decode"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/web/api"
)

// printDecoded prints a message for browse --decode.
func (e *env) printDecoded(m *api.Message, body []byte, asJSON bool) error {
	fields := append(decode.Fields{{Name: "Message", Value: decode.Fields{
		{Name: "MsgId", Value: strings.ToUpper(m.MessageID)}, {Name: "CorrelId", Value: strings.ToUpper(m.CorrelationID)},
		{Name: "Format", Value: strings.TrimSpace(m.Format)}, {Name: "PutApplName", Value: m.PutApplName},
		{Name: "PutDate", Value: m.PutDate}, {Name: "PutTime", Value: m.PutTime}, {Name: "BackoutCount", Value: int64(m.BackoutCount)},
		{Name: "UserIdentifier", Value: m.UserIdentifier}, {Name: "Expiry", Value: int64(m.Expiry)}, {Name: "Priority", Value: int64(m.Priority)},
		{Name: "Persistence", Value: decode.Constant{Name: mqi.Name("MQPER", m.Persistence), Value: m.Persistence}},
		{Name: "ReplyToQ", Value: m.ReplyToQueue}, {Name: "ReplyToQMgr", Value: m.ReplyToQmgr},
	}}}, decode.Message(m.Format, m.Coding(), body)...)
	if asJSON {
		return e.printJSON(fields, "")
	}
	_, err := fmt.Fprintln(e.stdout, fields.Text())
	return err
}

const noFilter = "records are not filtered; use qmgrd browse --decode --json with a JSON tool"

var evtFlags = []mqFlag{{name: "-m="}, {name: "-q="}, {name: "-b"}, {name: "-w="}, {name: "-o="},
	{name: "-t=", refused: "define a subscription, and name its queue with -q"}, {name: "-c", refused: noClient}, {name: "-u=", refused: noClient},
	{name: "-r=", refused: noClient}, {name: "-d", refused: "parameters are named in words only"}}

var monFlags = []mqFlag{{name: "-m="}, {name: "-t="}, {name: "-b"}, {name: "-d="}, {name: "-w="},
	{name: "-a", refused: noFilter}, {name: "-q", refused: noFilter}, {name: "-c", refused: noFilter}, {name: "-i", refused: noFilter},
	{name: "-s", refused: noFilter}, {name: "-e", refused: noFilter}, {name: "-l", refused: noFilter}}

var eventQueues = []string{"SYSTEM.ADMIN.QMGR.EVENT", "SYSTEM.ADMIN.PERFM.EVENT", "SYSTEM.ADMIN.CHANNEL.EVENT",
	"SYSTEM.ADMIN.CONFIG.EVENT", "SYSTEM.ADMIN.COMMAND.EVENT", "SYSTEM.ADMIN.LOGGER.EVENT", "SYSTEM.ADMIN.PUBSUB.EVENT"}

// longestWait is the longest wait for a message that the queue manager accepts, in seconds: 24 days.
const longestWait = math.MaxInt32 / 1000

// recordReader reads the queues of amqsevt or amqsmon.
type recordReader struct {
	manager string // set by read
	*parsed
	request api.GetRequest
}

func (e *env) newRecordReader(program string, flags []mqFlag, args []string, wait int) (*recordReader, error) {
	p, err := e.parseMQ(program, flags, args)
	if err != nil {
		return nil, err
	}
	if len(p.args) > 0 {
		return nil, fmt.Errorf("argument %q is not supported; name the queue manager with -m", p.args[0])
	}
	if qm, ok := p.flags["-m"]; ok {
		p.args = []string{qm}
	}
	r := &recordReader{parsed: p, request: api.GetRequest{Appl: program, Browse: p.has("-b")}}
	if p.has("-w") {
		if wait, err = strconv.Atoi(p.flags["-w"]); err != nil || wait < 0 || wait > longestWait {
			return nil, fmt.Errorf("flag -w needs 0 to %d seconds", longestWait)
		}
	}
	if p.has("-d") {
		if r.request.Count, err = strconv.Atoi(p.flags["-d"]); err != nil || r.request.Count < 1 {
			return nil, errors.New("flag -d needs a positive number")
		}
	}
	r.request.WaitMillis = int64(wait) * 1000
	return r, nil
}

// read calls show for the messages of all queues, one at a time. A message is removed only after it has been shown.
func (r *recordReader) read(e *env, queues []string, show func(queue string, m *api.Message, body []byte) error) error {
	dir, qm, err := mqmName(r.parsed)
	if err != nil {
		return reasonCode("MQCONN", mqi.MQRC_Q_MGR_NAME_ERROR, err)
	}
	cl, err := connect(dir, qm)
	if err != nil {
		return reasonCode("MQCONN", mqi.MQRC_Q_MGR_NAME_ERROR, err)
	}
	r.manager = qm
	ctx, cancel := context.WithCancel(e.ctx)
	defer cancel()
	turn, results := make(chan struct{}, 1), make(chan error)
	for _, queue := range queues {
		go func() {
			request := r.request
			request.Queue = queue
			_, err := cl.Get(ctx, request, func(_ []byte, m *api.Message) error {
				body := m.Data()
				turn <- struct{}{}
				defer func() { <-turn }()
				return show(queue, m, body)
			})
			results <- err
		}()
	}
	var first error
	for range queues {
		if err := <-results; err != nil && first == nil && e.ctx.Err() == nil {
			first = err
			cancel()
		}
	}
	return sampleError(first)
}

// parsePCF reports false unless the whole message is PCF.
func parsePCF(m *api.Message, body []byte) (mqi.CFMsg, bool) {
	msg, rest, err := mqi.ParseCF(body, m.Coding())
	return msg, err == nil && len(rest) == 0 && slices.Contains([]string{"MQEVENT", "MQADMIN", "MQPCF"}, strings.TrimSpace(m.Format))
}

// eventFields has the layout of amqsevt. A message that is not PCF is shown whole, because it is about to be removed.
func eventFields(manager, queue string, m *api.Message, body []byte, asJSON bool) decode.Fields {
	fields := decode.Fields{
		{Name: "EventSource", Value: decode.Fields{{Name: "ObjectName", Value: queue}, {Name: "ObjectType", Value: "Queue"},
			{Name: "QueueMgr", Value: manager}}},
		{Name: "EventCreation", Value: decode.Fields{{Name: "TimeStamp", Value: m.Time().Format(time.RFC3339)}, {Name: "Epoch", Value: m.Time().Unix()}}}}
	msg, ok := parsePCF(m, body)
	if !ok {
		return append(fields, decode.Message(m.Format, m.Coding(), body)...)
	}
	if strings.Trim(m.CorrelationID, "0") != "" {
		fields = append(fields, decode.Field{Name: "CorrelationID", Value: strings.ToUpper(m.CorrelationID)})
	}
	if msg.Reason == mqi.MQRC_CONFIG_CHANGE_OBJECT {
		state := "Before Change"
		if msg.Control == mqi.MQCFC_LAST {
			state = "After Change"
		}
		fields = append(fields, decode.Field{Name: "ObjectState", Value: state})
	}
	data := decode.Parameters
	if asJSON {
		data = decode.EventData
	}
	return append(fields,
		decode.Field{Name: "EventType", Value: decode.Constant{Name: decode.Words(decode.Command(&msg).Name), Value: msg.Command}},
		decode.Field{Name: "EventReason", Value: decode.Constant{Name: decode.Words(msg.Reason.Name()), Value: int32(msg.Reason)}},
		decode.Field{Name: "EventData", Value: data(msg.Params)})
}

// amqsevt prints event messages.
func (e *env) amqsevt(args []string) error {
	r, err := e.newRecordReader("amqsevt", evtFlags, args, longestWait)
	if err != nil {
		return usageError(err)
	}
	format := cmp.Or(r.flags["-o"], "text")
	if !slices.Contains([]string{"text", "json", "json_compact"}, format) {
		return usageError(fmt.Errorf("-o %s is not supported: use text, json or json_compact", format))
	}
	queues, n := r.all["-q"], 0
	if len(queues) == 0 {
		queues = eventQueues
	}
	return r.read(e, queues, func(queue string, m *api.Message, body []byte) error {
		n++
		fields := eventFields(r.manager, queue, m, body, format != "text")
		if format != "text" {
			return e.printJSON(fields, map[string]string{"json": "  "}[format])
		}
		_, err := fmt.Fprintf(e.stdout, "**** Message #%d (%d Bytes) on Queue %s ****\n%s\n", n, len(body), queue, fields.Text())
		return err
	})
}

// amqsmon prints statistics or accounting messages.
func (e *env) amqsmon(args []string) error {
	r, err := e.newRecordReader("amqsmon", monFlags, args, 0)
	if err != nil {
		return usageError(err)
	}
	kind := r.flags["-t"]
	if kind != "statistics" && kind != "accounting" {
		return usageError(errors.New("specify -t statistics or -t accounting"))
	}
	n := 0
	err = r.read(e, []string{"SYSTEM.ADMIN." + strings.ToUpper(kind) + ".QUEUE"}, func(_ string, m *api.Message, body []byte) error {
		n++
		fields := decode.Message(m.Format, m.Coding(), body)
		if msg, ok := parsePCF(m, body); ok {
			fields = append(decode.Fields{{Name: "MonitoringType", Value: decode.Command(&msg)}}, decode.Parameters(msg.Params)...)
		}
		_, err := io.WriteString(e.stdout, fields.Text()+"\n")
		return err
	})
	if err == nil {
		_, err = fmt.Fprintf(e.stdout, "%d Records Processed.\n", n)
	}
	return err
}
