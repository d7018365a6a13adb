package routes

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

// message is a generated message. Each sender uses the parts that its protocol has.
type message struct {
	mq.Message        // without Properties
	text       string // the body before it was encoded; blank if it is binary
	properties []property
	delay      time.Duration
}

type property struct {
	name  string
	value any
}

func (p property) isUser() bool { return !strings.Contains(p.name, ".") }

var (
	userValues = []any{"plain", `<a b="c">&amp; é€`, " padded ", "", true, int8(-7), int16(math.MinInt16), int32(70000), int64(math.MaxInt64),
		float32(1.5), -2.25e100, []byte{0, 1, 254}, nil}
	folderProperties = []property{{"jms.Cid", "order-7"}, {"mcd.Type", "invoice"}, {"mqext.Note", int32(3)}, {"shop.id", int64(7)},
		{"shop.address.city", "Zürich"}, {"audit.by", "clerk"}}
)

// newMessages makes one message, or the parts of a group or of a segmented message.
func newMessages(r *rand.Rand, p *plan) []message {
	m := message{text: fmt.Sprintf("seed %d: Grüße %s", p.seed, strings.Repeat("x", pick(r, 0, 10, 300, 5000)))}
	m.Type, m.Priority, m.Persistence = mq.Request, r.IntN(10), pick(r, mq.Persistent, mq.NonPersistent)
	if p.outage != noOutage {
		m.Persistence = mq.Persistent
	}
	m.Expiry = pick(r, 0, 2*time.Hour)
	m.Format, m.CCSID, m.Encoding, m.Body = mq.FormatString, 1208, mqi.MQENC_NATIVE, []byte(m.text)
	m.ReplyTo = fmt.Sprintf("S%d.REPLY", p.seed)
	copy(m.CorrelID[:], pick(r, "", fmt.Sprint("correlation ", p.seed)))
	for i, value := range userValues {
		if r.IntN(4) == 0 {
			m.properties = append(m.properties, property{fmt.Sprint("p", i), value})
		}
	}
	if r.IntN(3) == 0 {
		m.properties = nil // PROPCTL(COMPAT) keeps the other folders only beside these
	}
	if p.legs[0].route == delay {
		m.delay = time.Duration(pick(r, 50, 1500)) * time.Millisecond
	}
	if p.sender != mqClient && p.sender != delayClient {
		return []message{m}
	}
	addDescriptor(r, p, &m)
	if p.sender == mqClient && p.receiver == mqClient && !p.has(route.publishes) && p.seed >= len(allRoutes) && r.IntN(2) == 0 {
		return inParts(r, m)
	}
	addHeaders(r, p, &m)
	return []message{m}
}

// addDescriptor sets the fields that only the MQI can set.
func addDescriptor(r *rand.Rand, p *plan, m *message) {
	copy(m.MsgID[:], fmt.Sprint("message ", p.seed))
	copy(m.AccountingToken[:], "account")
	m.User, m.ApplIdentity, m.ApplOrigin, m.Appl, m.ApplType = userName(), "identity", "orig", "Käse", mqi.MQAT_UNIX
	m.PutTime = time.Date(2026, 2, 3, 4, 5, 6, 70e6, time.UTC)
	m.Type, m.Feedback = pick(r, mq.Request, mq.Datagram, 70000), pick[int32](r, 0, 65536)
	m.Report = pick[int32](r, 0, mqi.MQRO_COA, mqi.MQRO_COA_WITH_DATA) | pick[int32](r, 0, mqi.MQRO_COD, mqi.MQRO_COD_WITH_FULL_DATA) |
		pick[int32](r, 0, mqi.MQRO_EXCEPTION) | pick[int32](r, 0, mqi.MQRO_EXPIRATION)
	m.CCSID, m.Encoding = pick[int32](r, 1208, 819, 1252, 37, 500, 1200), pick[int32](r, mqi.MQENC_NATIVE, 273)
	charset, _ := mqi.LookupCharset(m.CCSID, m.Encoding)
	m.Body = charset.Append(nil, m.text)
	if p.receiver != restClient && r.IntN(4) == 0 { // REST carries text only
		m.Format, m.text, m.Body = pick(r, "", "ORDER"), "", append(m.Body, 0, 0xFF, 0xFE)
	}
}

// addHeaders adds properties in other folders than usr, and headers that the application has built itself.
func addHeaders(r *rand.Rand, p *plan, m *message) {
	for _, candidate := range folderProperties {
		if r.IntN(5) == 0 {
			m.properties = append(m.properties, candidate)
		}
	}
	if p.legs[0].route == igq && p.seed < len(allRoutes) {
		m.properties = []property{{"shop.id", int64(7)}} // what a get without MQGMO_PROPERTIES_FORCE_MQRFH2 loses
	}
	if p.receiver != mqClient || m.delay > 0 || r.IntN(2) == 0 {
		return
	}
	coding := mqi.Coding{Encoding: pick[int32](r, mqi.MQENC_NATIVE, 273), CCSID: pick[int32](r, 819, 1208, 500)}
	var header []byte
	var err error
	if r.IntN(3) == 0 {
		h := mqi.RFH{Encoding: m.Encoding, CodedCharSetID: m.CCSID, Format: m.Format, NameValueString: "Colour red"}
		header, err = h.Append(nil, coding)
		m.Format = mqi.MQFMT_RF_HEADER_1
	} else {
		h := mqi.RFH2{Encoding: m.Encoding, CodedCharSetID: m.CCSID, Format: m.Format, NameValueCCSID: 1208,
			Folders: []string{"<other><a>not a property</a></other>", "<till content='properties'><no dt='i4'>4</no></till>"}}
		header, err = h.Append(nil, coding)
		m.Format = mqi.MQFMT_RF_HEADER_2
	}
	if err != nil {
		panic(err)
	}
	m.Body, m.Encoding, m.CCSID = append(header, m.Body...), coding.Encoding, coding.CCSID
}

// inParts makes a group of two messages, or two segments.
func inParts(r *rand.Rand, first message) []message {
	copy(first.GroupID[:], first.MsgID[:])
	first.Seq = 1
	second := first
	second.MsgID[len(second.MsgID)-1] = 2
	if r.IntN(2) == 0 {
		first.Flags, second.Flags, second.Seq = mq.InGroup, mq.InGroup|mq.LastInGroup, 2
	} else {
		first.Flags, second.Flags, second.Offset = mq.Segment, mq.Segment|mq.LastSegment, int32(len(first.Body))
		first.properties, second.properties = nil, nil
	}
	return []message{first, second}
}
