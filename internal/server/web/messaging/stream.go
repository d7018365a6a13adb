package messaging

import (
	"bufio"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"net/url"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/proptext"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// The paths of qmgrd put, get and browse: many messages a request, any bytes.
//
// put takes frames (length as four bytes, big endian, then the body) and answers a line of JSON for each message once
// it is accepted: {"messageId":…}, at last {"end":N} or {"error":…}. Frames that have arrived together share a unit of
// work, so that they share a sync. get answers Message lines, then the same last line.

// batch is how many messages share a unit of work here, fewer where MAXUMSGS says so.
const batch = 100

func messageOf(md *mqi.MD, body []byte) *api.Message {
	m := &api.Message{
		MessageID: hex.EncodeToString(md.MsgID[:]), CorrelationID: hex.EncodeToString(md.CorrelID[:]),
		GroupID: hex.EncodeToString(md.GroupID[:]), Persistence: md.Persistence, Priority: md.Priority,
		Expiry: md.Expiry, Format: md.Format, Encoding: md.Encoding, CodedCharSetID: md.CodedCharSetID, MessageType: md.MsgType, ReplyToQueue: md.ReplyToQ,
		ReplyToQmgr: md.ReplyToQMgr, UserIdentifier: md.UserIdentifier, PutDate: md.PutDate, PutTime: md.PutTime,
		BackoutCount: md.BackoutCount, Properties: map[string]any{}, Report: md.Report, Feedback: md.Feedback,
		PutApplType: md.PutApplType, PutApplName: md.PutApplName, AccountingToken: hex.EncodeToString(md.AccountingToken[:]),
		ApplIdentityData: md.ApplIdentityData, ApplOriginData: md.ApplOriginData, MsgSeqNumber: md.MsgSeqNumber,
		Offset: md.Offset, MsgFlags: md.MsgFlags, OriginalLength: md.OriginalLength,
	}
	if isText(body) {
		text := string(body)
		m.Body = &text
	} else {
		m.BodyBase64 = body
	}
	return m
}

// putDescriptor reads a descriptor from the query of put.
func putDescriptor(q url.Values) (*mqi.MD, error) {
	md := mqi.DefaultMD()
	md.Format, md.CodedCharSetID = formatString, 1208
	if q.Get("format") == "none" {
		md.Format = ""
	}
	switch v := q.Get("persistent"); v {
	case "":
	case "yes":
		md.Persistence = mqi.MQPER_PERSISTENT
	case "no":
		md.Persistence = mqi.MQPER_NOT_PERSISTENT
	default:
		return nil, exchange.Refuse("MQWB9104E", "persistent=%s: use yes or no", exchange.Clip(v))
	}
	if v := q.Get("priority"); v != "" {
		n, err := exchange.ParseInt("priority", v, -1, 9)
		if err != nil {
			return nil, err
		}
		md.Priority = int32(n)
	}
	if v := q.Get("expiry"); v != "" {
		n, err := exchange.ParseInt("expiry", v, 1, 1<<31-1)
		if err != nil {
			return nil, err
		}
		md.Expiry = int32(n)
	}
	if v := q.Get("correlid"); v != "" {
		id, err := parseID("correlid", v)
		if err != nil {
			return nil, err
		}
		md.CorrelID = id
	}
	if v := q.Get("reply-to"); v != "" {
		md.MsgType = mqi.MQMT_REQUEST
		md.ReplyToQ, md.ReplyToQMgr = parseReplyTo(v)
	}
	return &md, nil
}

// postPut puts frames as they arrive.
func (s *Service) postPut(w http.ResponseWriter, r *http.Request) error {
	duplex(w, r)
	q := r.URL.Query()
	md, err := putDescriptor(q)
	if err != nil {
		return err
	}
	x, err := s.openQueueAt(r, q.Get("queue"), q.Get("targetQmgr"), applName(q), mqi.MQOO_OUTPUT)
	if err != nil {
		return err
	}
	defer x.close()
	return s.putFrames(w, r, x, md, 0)
}

// putFrames puts frames as they arrive; options are further MQPMO_ options.
func (s *Service) putFrames(w http.ResponseWriter, r *http.Request, x *session, md *mqi.MD, options int32) error {
	header, err := propertyHeader(r, md)
	if err != nil {
		return err
	}
	out, err := exchange.NewLines(w)
	if err != nil {
		return err
	}
	if err := out.Flush(); err != nil {
		return nil // nobody reads
	}
	defer exchange.EndReads(w, x.c.Done())()
	p := &putter{s: s, x: x, r: r, md: md, header: header, options: options, in: bufio.NewReaderSize(r.Body, 64<<10), out: out}
	n, err := p.run()
	if err == nil {
		x.end(r.Context())
	}
	return out.End(n, err)
}

// propertyHeader returns the MQRFH2 with the properties in the query, if there are any, and changes md to describe it.
func propertyHeader(r *http.Request, md *mqi.MD) ([]byte, error) {
	props, err := proptext.ParseAssignments(r.URL.Query()["property"])
	if err != nil {
		return nil, exchange.Refuse("MQWB9104E", "%v", err)
	}
	return proptext.Join(md, nil, props)
}

func applName(q url.Values) string {
	if a := q.Get("appl"); a != "" {
		return exchange.Clip(a)
	}
	return "qmgrd"
}

// putter runs one put stream.
type putter struct {
	s       *Service
	x       *session
	r       *http.Request
	md      *mqi.MD
	header  []byte // the MQRFH2 before each body, if there are properties
	options int32
	in      *bufio.Reader
	out     *exchange.Lines
	ids     []string // put in the open unit of work
	n       int      // accepted
}

func (p *putter) run() (int, error) {
	for {
		if p.in.Buffered() == 0 {
			exchange.AllowIdleOnce(p.r)
		}
		body, err := p.next()
		if errors.Is(err, io.EOF) {
			return p.n, p.commit()
		}
		if err != nil {
			return p.n, p.x.cause("MQPUT", p.r.URL.Query().Get("queue"), err)
		}
		err = p.one(body)
		if exchange.IsReason(err, mqi.MQRC_SYNCPOINT_LIMIT_REACHED) && len(p.ids) > 0 { // MAXUMSGS is less than a batch
			if err = p.commit(); err == nil {
				err = p.one(body)
			}
		}
		if p.x.room.Release(); err != nil {
			return p.n, errors.Join(err, p.commit()) // what was put before it is accepted
		}
		if len(p.ids) >= batch || !frameReady(p.in) {
			if err := p.commit(); err != nil {
				return p.n, err
			}
		}
	}
}

// next returns the header and the next frame. A large message waits for room in the memory budget.
func (p *putter) next() ([]byte, error) {
	head, err := p.in.Peek(4)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	n := 0
	if err == nil {
		n = int(binary.BigEndian.Uint32(head))
	}
	if n <= membudget.Large() || n > maxMessage {
		body, err := readFrame(p.in)
		return withHeader(p.header, body), err
	}
	_, _ = p.in.Discard(len(head)) // they are buffered
	if err := p.refuseTooLong(n); err != nil {
		return nil, err
	}
	arriving := p.s.newSpool()
	defer arriving.Free()
	arriving.Append(p.header)
	if _, err := io.CopyN(arriving, p.in, int64(n)); errors.Is(err, io.EOF) {
		return nil, exchange.Refuse("MQWB9103E", "the stream ends inside a message")
	} else if err != nil {
		return nil, err
	}
	return arriving.Load(p.r.Context(), &p.x.room)
}

// one puts one message in the unit of work.
func (p *putter) one(body []byte) error {
	md, pmo := *p.md, mqi.DefaultPMO()
	pmo.Options = mqi.MQPMO_SYNCPOINT | mqi.MQPMO_NEW_MSG_ID | mqi.MQPMO_FAIL_IF_QUIESCING | p.options
	if err := p.x.c.Put(p.r.Context(), p.x.h, &md, &pmo, body); err != nil && !isWarning(err) {
		return err
	}
	p.ids = append(p.ids, hex.EncodeToString(md.MsgID[:]))
	return nil
}

// commit ends the unit of work and acknowledges its messages.
func (p *putter) commit() error {
	if len(p.ids) == 0 {
		return nil
	}
	if err := p.x.c.Commit(p.r.Context()); err != nil {
		return err
	}
	for _, id := range p.ids {
		if err := p.out.Encode(map[string]string{"messageId": id}); err != nil {
			return err
		}
	}
	p.n += len(p.ids)
	p.ids = p.ids[:0]
	return p.out.Flush()
}

// readFrame reads a length and a body; io.EOF only between frames. A body grows as it arrives, so that a length alone
// costs nothing.
func readFrame(in *bufio.Reader) ([]byte, error) {
	var head [4]byte
	if _, err := io.ReadFull(in, head[:]); err != nil {
		if errors.Is(err, io.ErrUnexpectedEOF) {
			return nil, exchange.Refuse("MQWB9103E", "the stream ends inside the length of a message")
		}
		return nil, err
	}
	n := int64(binary.BigEndian.Uint32(head[:]))
	if n > maxMessage {
		return nil, exchange.Refuse("MQWB9106E", "a message of %d bytes, at most %d are allowed", n, maxMessage)
	}
	if n <= int64(in.Size()) {
		b := make([]byte, n)
		if _, err := io.ReadFull(in, b); err != nil {
			return nil, exchange.Refuse("MQWB9103E", "the stream ends inside a message")
		}
		return b, nil
	}
	b, err := io.ReadAll(io.LimitReader(in, n))
	if err == nil && int64(len(b)) < n {
		return nil, exchange.Refuse("MQWB9103E", "the stream ends inside a message")
	}
	return b, err
}

// frameReady reports whether a whole frame has arrived, so that reading it does not wait.
func frameReady(in *bufio.Reader) bool {
	if in.Buffered() < 4 {
		return false
	}
	head, err := in.Peek(4)
	return err == nil && int64(in.Buffered()) >= 4+int64(binary.BigEndian.Uint32(head))
}
