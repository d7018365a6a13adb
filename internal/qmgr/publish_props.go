package qmgr

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/pubsub/selector"
)

// Properties of publications: MQTopicString, MQSubUserData and MQIsRetained of each copy. They are kept beside the message,
// as those that a program sets through a message handle; the body stays as it was published, so that all copies share it.

// copyAttr begins the copy options of a property that has not the usual ones, which pass to subscribers.
var copyAttr = []byte(" copy=")

// published leaves out what does not pass to subscribers: properties whose copy options lack MQCOPY_PUBLISH, those of a message handle
// and those in an MQRFH2. Of the latter it returns the data without them.
func published(head *msghead.Head, body []byte) []byte {
	if bytes.Contains(head.Props, copyAttr) {
		if list, err := mqi.DecodeProps(head.Props); err == nil {
			head.Props = mqi.EncodeProps(mqi.CopyProps(list, mqi.MQCOPY_PUBLISH))
		}
	}
	if !hasHeader(head.MD.Format) || !bytes.Contains(body, copyAttr) {
		return body
	}
	md := head.MD
	md.CodedCharSetID = mqi.OrDefaultCCSID(md.CodedCharSetID)
	list, out, err := mqi.SplitProps(&md, body, false)
	pass := mqi.CopyProps(list, mqi.MQCOPY_PUBLISH)
	if err == nil && len(pass) > 0 {
		out, err = mqi.JoinProps(&md, out, pass)
	}
	if err != nil || len(pass) == len(list) {
		return body
	}
	head.MD.Format, head.MD.Encoding, head.MD.CodedCharSetID = md.Format, md.Encoding, md.CodedCharSetID
	return out
}

// properties are the publication's own, for selectors.
func (p *publication) properties() selector.Properties {
	m := selector.PropertiesOf(p.head, p.body)
	m["MQTopicString"] = selector.String(p.topic)
	return m
}

// folder is what is kept beside a copy: the publisher's properties, and the mqps folder in the form of mqi.EncodeProps.
func (p *publication) folder(cfg *subCfg) []byte {
	if cfg.userData == "" && p.beside != nil {
		return p.beside
	}
	out := slices.Grow(p.spare[:0], len(p.head.Props)+len(p.topic)+len(cfg.userData)+folderRoom)
	p.spare = nil
	out = append(out, p.head.Props...)
	size := len(out) // where the folder's length stands
	out = append(out, "\x00\x00\x00\x00<mqps><Top>"...)
	out = appendXML(out, p.topic)
	out = append(out, "</Top>"...)
	if cfg.userData != "" {
		out = append(out, "<Sud>"...)
		out = appendXML(out, cfg.userData)
		out = append(out, "</Sud>"...)
	}
	if p.retained {
		out = append(out, `<Ret dt="boolean">1</Ret>`...)
	}
	out = append(out, "</mqps>"...)
	binary.LittleEndian.PutUint32(out[size:], uint32(len(out)-size-4))
	if cfg.userData == "" {
		p.beside = out
	}
	return out
}

// folderRoom is what a folder has beside its texts.
const folderRoom = 4 + len(`<mqps><Top></Top><Sud></Sud><Ret dt="boolean">1</Ret></mqps>`)

func appendXML(to []byte, s string) []byte {
	if !strings.ContainsAny(s, "<>&\"'\r\n\t") {
		return append(to, s...)
	}
	return append(to, folderText.Replace(s)...)
}

// folderText escapes what means something in a folder, or what a reader of XML would change. All else stays: a topic string may hold any
// character.
var folderText = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", `"`, "&#34;", "'", "&#39;", "\t", "&#x9;", "\n", "&#xA;", "\r", "&#xD;")

// describe gives a copy its properties, as the subscription's PSPROP says. It returns the body, and changes the head.
func (p *publication) describe(h *msghead.Head, cfg *subCfg) []byte {
	switch cfg.psprop {
	case "NONE":
		return p.body
	case "COMPAT":
		return p.withHeader(h, func(c mqi.Coding) ([]byte, error) {
			r := mqi.RFH{Encoding: h.MD.Encoding, CodedCharSetID: h.MD.CodedCharSetID, Format: h.MD.Format,
				NameValueString: "MQPSCommand Publish MQPSTopic " + quoteRFH(p.topic) + p.rfhOptions(cfg)}
			return r.Append(nil, c)
		}, mqi.MQFMT_RF_HEADER_1)
	case "RFH2":
		return p.withHeader(h, func(c mqi.Coding) ([]byte, error) {
			r := mqi.RFH2{Encoding: h.MD.Encoding, CodedCharSetID: h.MD.CodedCharSetID, Format: h.MD.Format,
				NameValueCCSID: ccsidUTF8, Folders: []string{p.psc(cfg)}}
			return r.Append(nil, c)
		}, mqi.MQFMT_RF_HEADER_2)
	}
	h.Props = p.folder(cfg)
	return p.body
}

const ccsidUTF8 = 1208

// withHeader puts a header in front of the publication and describes it in the head.
func (p *publication) withHeader(h *msghead.Head, build func(mqi.Coding) ([]byte, error), format string) []byte {
	b, err := build(mqi.Coding{Encoding: mqi.MQENC_NATIVE, CCSID: ccsidUTF8})
	if err != nil {
		return p.body
	}
	h.MD.Format, h.MD.Encoding, h.MD.CodedCharSetID = format, mqi.MQENC_NATIVE, ccsidUTF8
	return append(b, p.body...)
}

// quoteRFH quotes a value of an MQRFH name/value string when it needs it.
func quoteRFH(s string) string {
	if s != "" && !strings.ContainsAny(s, " \"\x00") {
		return s
	}
	return `"` + strings.ReplaceAll(s, `"`, `""`) + `"`
}

func (p *publication) rfhOptions(cfg *subCfg) string {
	s := ""
	if cfg.userData != "" {
		s += " MQPSSubUserData " + quoteRFH(cfg.userData)
	}
	if p.retained {
		s += " MQPSPubOpts IsRetainedPub"
	}
	return s
}

// psc is the folder of the queued publish/subscribe interface.
func (p *publication) psc(cfg *subCfg) string {
	b := []byte("<psc><Command>Publish</Command>")
	if p.retained {
		b = append(b, "<PubOpt>IsRetainedPub</PubOpt>"...)
	}
	b = append(b, "<Topic>"...)
	b = appendXML(b, p.topic)
	b = append(b, "</Topic>"...)
	if cfg.userData != "" {
		b = append(b, "<SubUserData>"...)
		b = appendXML(b, cfg.userData)
		b = append(b, "</SubUserData>"...)
	}
	return mqi.EscapeSupplementary(string(append(b, "</psc>"...)))
}

// onlyPubsub reports whether what stands beside a message is one mqps folder: getters of the old kind do not see it.
func onlyPubsub(props []byte) bool {
	return len(props) > 10 && int(binary.LittleEndian.Uint32(props)) == len(props)-4 && string(props[4:10]) == "<mqps>"
}
