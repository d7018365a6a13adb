package channel

import (
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// chlType is a value of CHLTYPE.
type chlType string

const (
	typeSender          chlType = "SDR"
	typeServer          chlType = "SVR"
	typeReceiver        chlType = "RCVR"
	typeRequester       chlType = "RQSTR"
	typeClusterSender   chlType = "CLUSSDR"
	typeClusterReceiver chlType = "CLUSRCVR"
)

// callers lists, for each type of message channel, the types that may call it.
var callers = map[chlType][]chlType{
	typeSender:          {typeRequester},
	typeServer:          {typeRequester},
	typeReceiver:        {typeSender, typeServer},
	typeRequester:       {typeSender, typeServer},
	typeClusterSender:   {},
	typeClusterReceiver: {typeClusterSender},
}

func (t chlType) sends() bool     { return t == typeSender || t == typeServer || t == typeClusterSender }
func (t chlType) clustered() bool { return t == typeClusterSender || t == typeClusterReceiver }

// passive reports whether the type only answers calls, with one instance per partner.
func (t chlType) passive() bool { return t == typeReceiver || t == typeClusterReceiver }

// definition is a snapshot of a channel's attributes.
type definition struct {
	name     string
	typ      chlType
	attrs    Attributes
	xmitQ    string
	partner  string     // required name of the partner, if any
	fallback Attributes // of a cluster sender, or nil
}

func (e *Engine) lookup(class objdef.Class, name string) *objdef.Def {
	if o := e.qm.Lookup(class, name); o != nil {
		return o.Def()
	}
	return nil
}

// storedDefinition returns a message channel other than a cluster sender, or nil.
func (e *Engine) storedDefinition(name string) *definition {
	d := e.lookup(objdef.ClassChannel, name)
	if d == nil || len(callers[chlType(d.Get("CHLTYPE"))]) == 0 {
		return nil
	}
	return definitionOf(d)
}

func definitionOf(d *objdef.Def) *definition {
	return &definition{name: d.Name, typ: chlType(d.Get("CHLTYPE")), attrs: d, xmitQ: strings.TrimSpace(d.Get("XMITQ"))}
}

// definition returns any message channel, or nil.
func (e *Engine) definition(name string) *definition {
	if d := e.storedDefinition(name); d != nil {
		return d
	}
	if e.cluster != nil {
		if s, ok := e.cluster.Sender(name); ok {
			return &definition{name: name, typ: typeClusterSender, attrs: s.Attrs, xmitQ: s.XmitQ, partner: s.QMgr, fallback: s.Fallback}
		}
	}
	return nil
}

func (d *definition) text(keyword string) string {
	v := strings.TrimSpace(d.attrs.Get(keyword))
	if v == "" && d.typ == typeClusterSender {
		schema, _ := attr.SchemaOf("CHANNEL(CLUSSDR)")
		if a, ok := schema.Lookup(keyword); ok {
			return a.Default
		}
	}
	return v
}

// number returns 0 for an attribute that the type lacks or that holds a word.
func (d *definition) number(keyword string) int {
	n, _ := strconv.Atoi(d.text(keyword))
	return n
}

func (d *definition) duration(keyword string, unit time.Duration) time.Duration {
	return time.Duration(d.number(keyword)) * unit
}

// calls reports whether starting the channel makes it call its partner.
func (d *definition) calls() bool {
	return !d.typ.passive() && (d.typ != typeServer || d.text("CONNAME") != "")
}

func (d *definition) tlsPolicy() tlsconfig.Policy {
	return tlsconfig.Policy{CipherSpec: d.text("SSLCIPH"), CertLabel: d.text("CERTLABL"), PeerName: d.text("SSLPEER"),
		NeedCert: d.text("SSLCAUTH") != "OPTIONAL"}
}

// TLSPolicy returns the TLS attributes of a message channel that can be called.
func (e *Engine) TLSPolicy(name string) (tlsconfig.Policy, bool) {
	if d := e.storedDefinition(name); d != nil {
		return d.tlsPolicy(), true
	}
	return tlsconfig.Policy{}, false
}

// NamedExit returns the first exit attribute that is set, as in SCYEXIT(name), or "".
func NamedExit(attrs Attributes) string {
	for _, keyword := range []string{"SCYEXIT", "MSGEXIT", "SENDEXIT", "RCVEXIT", "MREXIT"} {
		if v := strings.TrimSpace(strings.ReplaceAll(attrs.Get(keyword), attr.ListSep, " ")); v != "" {
			return keyword + "(" + v + ")"
		}
	}
	return ""
}

// supported refuses a channel that depends on something qmgrd does not have.
func (d *definition) supported() error {
	if exit := NamedExit(d.attrs); exit != "" {
		return exitNamed.because("it has %s, and qmgrd cannot call exits", exit)
	}
	if t := d.text("TRPTYPE"); t != "TCP" {
		return badAddress.because("TRPTYPE(%s) is not supported", t)
	}
	return nil
}
