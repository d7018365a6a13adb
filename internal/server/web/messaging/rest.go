package messaging

import (
	"encoding/hex"
	"mime"
	"net/http"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// The vendor's messaging paths: one text message a request. Expiry and wait are in milliseconds here, tenths of a
// second in the descriptor.

const (
	hdrMsgID       = "ibm-mq-md-messageId"
	hdrCorrelID    = "ibm-mq-md-correlationId"
	hdrExpiry      = "ibm-mq-md-expiry"
	hdrPersistence = "ibm-mq-md-persistence"
	hdrPriority    = "ibm-mq-md-priority"
	hdrReplyTo     = "ibm-mq-md-replyTo"
)

// maxListed bounds messagelist, as limit= does.
const (
	defaultListed = 10
	maxListed     = 10000
)

// listedHeaderBytes is how much of a message messagelist reads to find its format and JMS correlation identifier.
const listedHeaderBytes = 16 << 10

// postMessage puts the body on a queue.
func (s *Service) postMessage(w http.ResponseWriter, r *http.Request) error {
	md, err := descriptorOf(r)
	if err != nil {
		return err
	}
	if err := textType(r); err != nil {
		return err
	}
	x, err := s.openQueue(r, r.PathValue("q"), exchange.ApplREST, mqi.MQOO_OUTPUT)
	if err != nil {
		return err
	}
	defer x.close()
	body, err := s.readMessage(r, x, md)
	if err != nil {
		return err
	}
	pmo := mqi.DefaultPMO()
	pmo.Options = mqi.MQPMO_NO_SYNCPOINT | mqi.MQPMO_FAIL_IF_QUIESCING
	if err := x.c.Put(r.Context(), x.h, md, &pmo, body); err != nil && !isWarning(err) {
		return err
	}
	x.end(r.Context())
	w.Header()[hdrMsgID] = []string{formatID(r, md.MsgID)}
	w.WriteHeader(http.StatusCreated)
	return nil
}

// textType checks the content type of a body; none is text.
func textType(r *http.Request) error {
	v := r.Header.Get("Content-Type")
	if v == "" {
		return nil
	}
	typ, params, err := mime.ParseMediaType(v)
	cs := strings.ToLower(params["charset"])
	ok := strings.HasPrefix(typ, "text/") || typ == "application/json" || typ == "application/xml"
	if err != nil || !ok || cs != "" && cs != "utf-8" {
		return exchange.Refuse("MQWB9105E", "content type %s is not supported", exchange.Clip(v))
	}
	return nil
}

// descriptorOf makes a descriptor of the ibm-mq-md headers.
func descriptorOf(r *http.Request) (*mqi.MD, error) {
	md := mqi.DefaultMD()
	md.Format, md.CodedCharSetID = formatString, 1208
	err := checkDescriptorHeaders(r)
	if err != nil {
		return nil, err
	}
	h := r.Header
	switch v := h.Get(hdrPersistence); v {
	case "nonPersistent":
		md.Persistence = mqi.MQPER_NOT_PERSISTENT
	case "persistent":
		md.Persistence = mqi.MQPER_PERSISTENT
	case "", "asDestination": // IBM's default is nonPersistent, which loses the messages of a DEFPSIST(YES) queue at a restart
		md.Persistence = mqi.MQPER_PERSISTENCE_AS_Q_DEF
	default:
		return nil, exchange.Refuse("MQWB9104E", "%s: %s: use persistent, nonPersistent or asDestination", hdrPersistence, exchange.Clip(v))
	}
	if v := h.Get(hdrExpiry); v != "" && v != "unlimited" {
		ms, err := exchange.ParseInt(hdrExpiry, v, 0, 99999999900)
		if err != nil {
			return nil, err
		}
		md.Expiry = int32(max(1, (ms+99)/100))
	}
	if v := h.Get(hdrPriority); v != "" && v != "asDestination" {
		n, err := exchange.ParseInt(hdrPriority, v, 0, 9)
		if err != nil {
			return nil, err
		}
		md.Priority = int32(n)
	}
	if v := h.Get(hdrCorrelID); v != "" {
		if md.CorrelID, err = parseCorrelationID(r, hdrCorrelID, v); err != nil {
			return nil, err
		}
	}
	if v := h.Get(hdrReplyTo); v != "" {
		md.ReplyToQ, md.ReplyToQMgr = parseReplyTo(v)
	}
	return &md, nil
}

// selection is which message a request asks for, and how long it waits.
func selection(r *http.Request, options int32) (*mqi.MD, *mqi.GMO, error) {
	md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
	md.Version = 2 // or a message in a group would begin with an MQMDE
	gmo.Version, gmo.MatchOptions = 2, mqi.MQMO_NONE
	gmo.Options = options | mqi.MQGMO_FAIL_IF_QUIESCING | mqi.MQGMO_NO_WAIT
	q, err := selectionQuery(r)
	if err != nil {
		return nil, nil, err
	}
	if v := q.Get("messageId"); v != "" {
		if md.MsgID, err = parseID("messageId", v); err != nil {
			return nil, nil, err
		}
		gmo.MatchOptions |= mqi.MQMO_MATCH_MSG_ID
	}
	if v := q.Get("correlationId"); v != "" {
		if md.CorrelID, err = parseCorrelationID(r, "correlationId", v); err != nil {
			return nil, nil, err
		}
		gmo.MatchOptions |= mqi.MQMO_MATCH_CORREL_ID
	}
	if v := q.Get("wait"); v != "" {
		ms, err := exchange.ParseInt("wait", v, 0, 1<<31-1)
		if err != nil {
			return nil, nil, err
		}
		gmo.WaitInterval = int32(ms)
		gmo.Options = gmo.Options&^mqi.MQGMO_NO_WAIT | mqi.MQGMO_WAIT
	}
	return &md, &gmo, nil
}

// getMessage browses one message.
func (s *Service) getMessage(w http.ResponseWriter, r *http.Request) error {
	md, gmo, err := selection(r, mqi.MQGMO_BROWSE_FIRST|mqi.MQGMO_PROPERTIES_FORCE_MQRFH2)
	if err != nil {
		return err
	}
	x, err := s.openQueue(r, r.PathValue("q"), exchange.ApplREST, mqi.MQOO_BROWSE)
	if err != nil {
		return err
	}
	defer x.close()
	reply, err := s.getText(r, x, *md, *gmo)
	if err != nil {
		return noMessage(w, r, x, err)
	}
	return s.sendText(w, r, x, reply, false)
}

// deleteMessage gets one message. It is browsed first, so that one that is not text stays as it was, backout count
// included; when another getter takes it in between, the search begins again.
func (s *Service) deleteMessage(w http.ResponseWriter, r *http.Request) error {
	md, gmo, err := selection(r, mqi.MQGMO_BROWSE_FIRST|mqi.MQGMO_PROPERTIES_FORCE_MQRFH2)
	if err != nil {
		return err
	}
	x, err := s.openQueue(r, r.PathValue("q"), exchange.ApplREST, mqi.MQOO_INPUT_SHARED|mqi.MQOO_BROWSE)
	if err != nil {
		return err
	}
	defer x.close()
	for {
		m, g := *md, *gmo
		body, err := x.get(r.Context(), &m, &g)
		if err == nil {
			_, _, err = decodeText(m, body)
		}
		if err != nil {
			return noMessage(w, r, x, err)
		}
		g = *gmo
		g.Options = mqi.MQGMO_MSG_UNDER_CURSOR | mqi.MQGMO_SYNCPOINT | mqi.MQGMO_FAIL_IF_QUIESCING | mqi.MQGMO_PROPERTIES_FORCE_MQRFH2
		reply, err := s.getText(r, x, *md, g)
		if err == nil {
			return s.sendText(w, r, x, reply, true)
		}
		if !exchange.IsReason(err, mqi.MQRC_NO_MSG_UNDER_CURSOR) {
			return noMessage(w, r, x, err)
		}
	}
}

func errNotText(md *mqi.MD) error {
	return exchange.Refuse("MQWB9109E", "message %s has format %q", hex.EncodeToString(md.MsgID[:]), md.Format)
}

// listedMessage is one line of messagelist.
type listedMessage struct {
	MessageID     string `json:"messageId"`
	CorrelationID string `json:"correlationId"`
	Format        string `json:"format"`
}

// getMessageList browses a queue and shows what it holds, at most limit= messages.
func (s *Service) getMessageList(w http.ResponseWriter, r *http.Request) error {
	md, gmo, err := selection(r, mqi.MQGMO_BROWSE_NEXT|mqi.MQGMO_ACCEPT_TRUNCATED_MSG)
	if err != nil {
		return err
	}
	limit := int64(defaultListed)
	if v := r.URL.Query().Get("limit"); v != "" {
		if limit, err = exchange.ParseInt("limit", v, 1, maxListed); err != nil {
			return err
		}
	}
	x, err := s.openQueue(r, r.PathValue("q"), exchange.ApplREST, mqi.MQOO_BROWSE)
	if err != nil {
		return err
	}
	defer x.close()
	list := []listedMessage{}
	for int64(len(list)) < limit {
		m, g := *md, *gmo
		head, _, err := x.c.Get(r.Context(), x.h, &m, &g, listedHeaderBytes)
		x.room.Release()
		if err != nil && !isWarning(err) {
			if exchange.IsReason(err, mqi.MQRC_NO_MSG_AVAILABLE) {
				break
			}
			return err
		}
		props, _, _ := mqi.SplitProps(&m, head, false) // a longer or damaged header is listed as MQHRF2
		list = append(list, listedMessage{formatID(r, m.MsgID), formatCorrelationID(r, &m, props), strings.TrimSpace(m.Format)})
	}
	x.end(r.Context())
	exchange.WriteJSON(w, http.StatusOK, map[string][]listedMessage{"messages": list})
	return nil
}
