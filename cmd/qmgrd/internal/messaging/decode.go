package messaging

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
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/flow/httpcall"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/decode"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// printDecoded prints a message for browse --decode.
func printDecoded(w io.Writer, m *api.Message, asJSON bool) error {
	fields := append(decode.Fields{{Name: "Message", Value: decode.Fields{
		{Name: "MsgId", Value: strings.ToUpper(m.MessageID)}, {Name: "CorrelId", Value: strings.ToUpper(m.CorrelationID)},
		{Name: "Format", Value: strings.TrimSpace(m.Format)}, {Name: "PutApplName", Value: m.PutApplName},
		{Name: "PutDate", Value: m.PutDate}, {Name: "PutTime", Value: m.PutTime}, {Name: "BackoutCount", Value: int64(m.BackoutCount)},
		{Name: "UserIdentifier", Value: m.UserIdentifier}, {Name: "Expiry", Value: int64(m.Expiry)}, {Name: "Priority", Value: int64(m.Priority)},
		{Name: "Persistence", Value: decode.Constant{Name: mqi.Name("MQPER", m.Persistence), Value: m.Persistence}},
		{Name: "ReplyToQ", Value: m.ReplyToQueue}, {Name: "ReplyToQMgr", Value: m.ReplyToQmgr},
	}}}, decodeData(m)...)
	if asJSON {
		return cli.WriteJSON(w, fields, "")
	}
	_, err := fmt.Fprintln(w, fields.Text())
	return err
}

// decodeData explains the data of a message, which can also be the stored request of an HTTPREQ node, or its dead letter.
func decodeData(m *api.Message) decode.Fields {
	data, coding := m.Data(), m.Coding()
	recordFormat, record := m.Format, data
	if m.Format == mqi.MQFMT_DEAD_LETTER_HEADER {
		md := mqi.MD{Format: m.Format, Encoding: coding.Encoding, CodedCharSetID: coding.CCSID}
		if inner, _, rest, err := xmitq.Exhume(&md, data); err == nil {
			recordFormat, record = inner.Format, rest
		}
	}
	request, err := httpcall.DecodeRecord(recordFormat, record)
	if err != nil {
		return decode.Message(m.Format, coding, data)
	}
	var header decode.Fields
	if len(record) < len(data) {
		header = decode.Message(m.Format, coding, data[:len(data)-len(record)])
	}
	var fields decode.Fields
	for _, field := range request.Fields() {
		fields = append(fields, decode.Field{Name: field[0], Value: field[1]})
	}
	format := mqi.MQFMT_NONE
	if utf8.Valid(request.Body) {
		format = mqi.MQFMT_STRING
	}
	body := decode.Message(format, mqi.Coding{CCSID: ccsidUTF8}, request.Body)
	return slices.Concat(header, decode.Fields{{Name: "HTTPRequest", Value: fields}}, body)
}

const noFilter = "records are not filtered; use qmgrd browse --decode --json with a JSON tool"

var eventQueues = []string{"SYSTEM.ADMIN.QMGR.EVENT", "SYSTEM.ADMIN.PERFM.EVENT", "SYSTEM.ADMIN.CHANNEL.EVENT",
	"SYSTEM.ADMIN.CONFIG.EVENT", "SYSTEM.ADMIN.COMMAND.EVENT", "SYSTEM.ADMIN.LOGGER.EVENT", "SYSTEM.ADMIN.PUBSUB.EVENT"}

// longestWait is the longest wait for a message that the queue manager accepts, in seconds: 24 days.
const longestWait = math.MaxInt32 / 1000

// recordReader reads the queues of amqsevt or amqsmon.
type recordReader struct {
	manager string // set by read
	*cli.Parsed
	request api.GetRequest
}

func newRecordReader(program string, p *cli.Parsed, wait int) (_ *recordReader, err error) {
	if len(p.Args) > 0 {
		return nil, fmt.Errorf("argument %q is not supported; name the queue manager with -m", p.Args[0])
	}
	if qm, ok := p.Flags["-m"]; ok {
		p.Args = []string{qm}
	}
	r := &recordReader{Parsed: p, request: api.GetRequest{Appl: program, Browse: p.Has("-b")}}
	if p.Has("-w") {
		if wait, err = strconv.Atoi(p.Flags["-w"]); err != nil || wait < 0 || wait > longestWait {
			return nil, fmt.Errorf("flag -w needs 0 to %d seconds", longestWait)
		}
	}
	if p.Has("-d") {
		if r.request.Count, err = strconv.Atoi(p.Flags["-d"]); err != nil || r.request.Count < 1 {
			return nil, errors.New("flag -d needs a positive number")
		}
	}
	r.request.WaitMillis = int64(wait) * 1000
	return r, nil
}

// read calls show for the messages of all queues, one at a time. A message is removed only after it has been shown.
func (r *recordReader) read(e *cli.Env, queues []string, show func(queue string, m *api.Message, body []byte) error) error {
	dir, qm, err := cli.ManagerOfArgs(r.Parsed)
	if err != nil {
		return reasonCode("MQCONN", mqi.MQRC_Q_MGR_NAME_ERROR, err)
	}
	cl, err := cli.Connect(dir, qm)
	if err != nil {
		return reasonCode("MQCONN", mqi.MQRC_Q_MGR_NAME_ERROR, err)
	}
	r.manager = qm
	ctx, cancel := context.WithCancel(e.Ctx)
	defer cancel()
	turn, results := make(chan struct{}, 1), make(chan error)
	for _, queue := range queues {
		go func() {
			request := r.request
			request.Queue = queue
			_, err := cl.Get(ctx, request, api.ReceiverFunc(func(_ []byte, m *api.Message) error {
				body := m.Data()
				turn <- struct{}{}
				defer func() { <-turn }()
				if err := show(queue, m, body); err != nil || request.Browse {
					return err
				}
				return e.AwaitReader(0)
			}))
			results <- err
		}()
	}
	var first error
	for range queues {
		if err := <-results; err != nil && first == nil && e.Ctx.Err() == nil {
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

// Amqsevt is the MQ program amqsevt.
var Amqsevt = &cli.Program{
	Name:  "amqsevt",
	Usage: "amqsevt [-m QM] [-q QUEUE]... [-b] [-w SECONDS] [-o text|json|json_compact]",
	Flags: []cli.Flag{
		{Name: "-m", HasValue: true}, {Name: "-q", HasValue: true, Repeats: true}, {Name: "-b"}, {Name: "-w", HasValue: true},
		{Name: "-o", HasValue: true}, {Name: "-t", HasValue: true, Refused: "define a subscription, and name its queue with -q"},
		{Name: "-c", Refused: cli.NoClient}, {Name: "-u", HasValue: true, Refused: cli.NoClient},
		{Name: "-r", HasValue: true, Refused: cli.NoClient}, {Name: "-d", Refused: "parameters are named in words only"},
	},
	Run: amqsevt,
	Help: `Get and explain event messages.

  -m QM       the queue manager
  -q QUEUE    read this queue instead of the event queues; may be repeated
  -b          browse: leave the messages on their queues
  -w SECONDS  stop reading a queue after this long without a message (default: 24 days)
  -o FORMAT   text, json, or json_compact for one event per line

If an MQI call fails, the exit code is the low byte of its reason code.

Examples:
  amqsevt -m QM1 -b -w 1 -o json`,
}

// amqsevt prints event messages.
func amqsevt(e *cli.Env, p *cli.Parsed) error {
	r, err := newRecordReader("amqsevt", p, longestWait)
	if err != nil {
		return cli.UsageError(err)
	}
	format := cmp.Or(r.Flags["-o"], "text")
	if !slices.Contains([]string{"text", "json", "json_compact"}, format) {
		return cli.UsageError(fmt.Errorf("-o %s is not supported: use text, json or json_compact", format))
	}
	queues, n := r.All["-q"], 0
	if len(queues) == 0 {
		queues = eventQueues
	}
	return r.read(e, queues, func(queue string, m *api.Message, body []byte) error {
		n++
		fields := eventFields(r.manager, queue, m, body, format != "text")
		if format != "text" {
			return e.PrintJSON(fields, map[string]string{"json": "  "}[format])
		}
		_, err := fmt.Fprintf(e.Stdout, "**** Message #%d (%d Bytes) on Queue %s ****\n%s\n", n, len(body), queue, fields.Text())
		return err
	})
}

// Amqsmon is the MQ program amqsmon.
var Amqsmon = &cli.Program{
	Name:  "amqsmon",
	Usage: "amqsmon [-m QM] -t statistics|accounting [-b] [-d N] [-w SECONDS]",
	Flags: []cli.Flag{
		{Name: "-m", HasValue: true}, {Name: "-t", HasValue: true}, {Name: "-b"}, {Name: "-d", HasValue: true},
		{Name: "-w", HasValue: true}, {Name: "-a", Refused: noFilter}, {Name: "-q", Refused: noFilter},
		{Name: "-c", Refused: noFilter}, {Name: "-i", Refused: noFilter}, {Name: "-s", Refused: noFilter},
		{Name: "-e", Refused: noFilter}, {Name: "-l", Refused: noFilter},
	},
	Run: amqsmon,
	Help: `Get and explain statistics or accounting messages.

  -m QM       the queue manager
  -t TYPE     statistics or accounting
  -b          browse: leave the messages on their queue
  -d N        stop after N messages
  -w SECONDS  wait this long for another message

If an MQI call fails, the exit code is the low byte of its reason code.

Examples:
  amqsmon -m QM1 -t statistics -b`,
}

// amqsmon prints statistics or accounting messages.
func amqsmon(e *cli.Env, p *cli.Parsed) error {
	r, err := newRecordReader("amqsmon", p, 0)
	if err != nil {
		return cli.UsageError(err)
	}
	kind := r.Flags["-t"]
	if kind != "statistics" && kind != "accounting" {
		return cli.UsageError(errors.New("specify -t statistics or -t accounting"))
	}
	n := 0
	err = r.read(e, []string{"SYSTEM.ADMIN." + strings.ToUpper(kind) + ".QUEUE"}, func(_ string, m *api.Message, body []byte) error {
		n++
		fields := decode.Message(m.Format, m.Coding(), body)
		if msg, ok := parsePCF(m, body); ok {
			fields = append(decode.Fields{{Name: "MonitoringType", Value: decode.Command(&msg)}}, decode.Parameters(msg.Params)...)
		}
		_, err := io.WriteString(e.Stdout, fields.Text()+"\n")
		return err
	})
	if err == nil {
		_, err = fmt.Fprintf(e.Stdout, "%d Records Processed.\n", n)
	}
	return err
}
