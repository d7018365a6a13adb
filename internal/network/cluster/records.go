package cluster

import (
	"net/url"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// recordKind says which attributes of a kind of object are advertised. A record's value holds those that differ from
// the defaults, in URL query form.
type recordKind struct {
	kind     attr.Kind
	keywords []string
}

var (
	queueRecord = recordKind{"QLOCAL", strings.Fields(
		`ALTDATE ALTTIME CLUSQT CLWLPRTY CLWLRANK DEFBIND DEFPRESP DEFPRTY DEFPSIST DESCR PUT`)}
	topicRecord = recordKind{"TOPIC", strings.Fields(`ALTDATE ALTTIME CAPEXPRY CLROUTE COMMINFO CUSTOM DEFPRESP DEFPRTY
		DEFPSIST DESCR DURSUB MCAST MDURMDL MNDURMDL NPMSGDLV PMSGDLV PROXYSUB PUB PUBSCOPE SUB SUBSCOPE TOPICSTR USEDLQ WILDCARD`)}
	channelRecord = recordKind{"CHANNEL(CLUSRCVR)", strings.Fields(`ALTDATE ALTTIME BATCHHB BATCHINT BATCHLIM BATCHSZ
		CLWLPRTY CLWLRANK CLWLWGHT COMPHDR COMPMSG CONNAME CONVERT DESCR DISCINT HBINT KAINT LOCLADDR LONGRTY LONGTMR MAXMSGL
		MCANAME MCATYPE MCAUSER MODENAME MRDATA MREXIT MRRTY MRTMR MSGDATA MSGEXIT NETPRTY NPMSPEED PROPCTL PUTAUT RCVDATA RCVEXIT
		SCYDATA SCYEXIT SENDDATA SENDEXIT SEQWRAP SHORTRTY SHORTTMR SSLCAUTH SSLCIPH SSLPEER TPNAME TRPTYPE USEDLQ`)}
)

// attributes maps MQSC keywords to canonical values.
type attributes = map[string]string

func (k recordKind) encode(d *objdef.Def) url.Values {
	schema, _ := attr.SchemaOf(k.kind)
	values := url.Values{}
	for _, keyword := range k.keywords {
		a, _ := schema.Lookup(keyword)
		if i, ok := d.Schema.Index(keyword); ok && d.Val(i) != a.Default {
			values.Set(keyword, d.Val(i))
		}
	}
	return values
}

// decode returns all advertised attributes. A missing or invalid value takes the default.
func (k recordKind) decode(value string) attributes {
	schema, _ := attr.SchemaOf(k.kind)
	values, out := fields(value), make(attributes, len(k.keywords))
	for _, keyword := range k.keywords {
		a, _ := schema.Lookup(keyword)
		out[keyword] = a.Default
		if values.Has(keyword) {
			if _, err := attr.CheckShown(a, values.Get(keyword)); err == nil {
				out[keyword] = values.Get(keyword)
			}
		}
	}
	return out
}

// fields returns the well-formed fields of a record's value.
func fields(value string) url.Values {
	values, _ := url.ParseQuery(value)
	return values
}

// number returns 0 for text that is not a number.
func number(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}
