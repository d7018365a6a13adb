package messaging

import (
	"encoding/hex"
	"net/http"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/proptext"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

const (
	idPrefix         = "ID:"
	maxCorrelationID = 256 // bytes of an application-specific correlation identifier

	propCorrelationID = "jms.Cid"
)

func isV3(r *http.Request) bool { return strings.HasPrefix(r.URL.Path, "/ibmmq/rest/v3/") }

// repliesWithJMSIDs is false on the socket and with --http-insecure, where programs rely on bare hexadecimal digits.
func repliesWithJMSIDs(r *http.Request) bool { return isV3(r) && r.TLS != nil }

// formatID writes an identifier as the API version of the request does.
func formatID(r *http.Request, id mqi.ID) string {
	if repliesWithJMSIDs(r) {
		return idPrefix + hex.EncodeToString(id[:])
	}
	return hex.EncodeToString(id[:])
}

// isApplicationID reports whether a correlation identifier is text. Hexadecimal digits stand for bytes in every version.
func isApplicationID(r *http.Request, v string) bool {
	_, err := parseID("", v)
	return err != nil && isV3(r) && !strings.HasPrefix(v, idPrefix)
}

func isHeaderText(v string) bool {
	return utf8.ValidString(v) && !strings.ContainsFunc(v, unicode.IsControl)
}

// parseCorrelationID returns the MQMD form of an identifier. As in JMS, that of a text is its first 24 bytes.
func parseCorrelationID(r *http.Request, what, v string) (id mqi.ID, err error) {
	if !isApplicationID(r, v) {
		return parseID(what, v)
	}
	if len(v) > maxCorrelationID || !isHeaderText(v) {
		return id, exchange.Refuse("MQWB9104E", "%s: use at most %d bytes of printable UTF-8", what, maxCorrelationID)
	}
	copy(id[:], v)
	return id, nil
}

// correlationSelector tells apart application identifiers that share their first 24 bytes.
func correlationSelector(r *http.Request) string {
	v := r.URL.Query().Get("correlationId")
	if len(v) < len(mqi.ID{}) || !isApplicationID(r, v) {
		return ""
	}
	return "JMSCorrelationID = '" + strings.ReplaceAll(v, "'", "''") + "'"
}

func formatCorrelationID(r *http.Request, md *mqi.MD, props []mqi.Property) string {
	if v := stringProperty(props, propCorrelationID); repliesWithJMSIDs(r) && isApplicationID(r, v) && isHeaderText(v) {
		return v
	}
	return formatID(r, md.CorrelID)
}

func stringProperty(props []mqi.Property, name string) string {
	for _, p := range props {
		if p.Name == name {
			return p.Value.Text
		}
	}
	return ""
}

// requestProperties returns the properties of a version 3 put. A message that has any is a JMS TextMessage.
func requestProperties(r *http.Request) ([]mqi.Property, error) {
	if !isV3(r) {
		return nil, nil
	}
	user, err := parseProperties(r.Header.Values(hdrProperties))
	if err != nil {
		return nil, err
	}
	props := []mqi.Property{{Name: proptext.Domain, Value: mqi.PropString("jms_text"), PD: mqi.DefaultPD()}}
	if v := r.Header.Get(hdrCorrelID); isApplicationID(r, v) {
		props = append(props, mqi.Property{Name: propCorrelationID, Value: mqi.PropString(v), PD: mqi.DefaultPD()})
	} else if len(user) == 0 {
		return nil, nil
	}
	return append(props, user...), nil
}

// readMessage returns the message data of a put or publish, and updates md to describe it.
func (s *Service) readMessage(r *http.Request, x *session, md *mqi.MD) ([]byte, error) {
	props, err := requestProperties(r)
	if err != nil {
		return nil, err
	}
	if err := s.checkLength(r); err != nil {
		return nil, err
	}
	header, err := mqi.JoinProps(md, nil, props)
	if err != nil {
		return nil, err
	}
	data, err := s.readMessageBody(r, header, func(length int) error { // a chunked request has not told its length before
		if !s.tooLongToLoad(x.queue, x.target, length) {
			return nil
		}
		return x.refusalOfLength(r.Context(), *md, length)
	})
	if err != nil {
		return nil, err
	}
	if !isText(data[len(header):]) {
		return nil, exchange.Refuse("MQWB9105E", "the body is not UTF-8")
	}
	return data, nil
}

// checkLength refuses a message that exceeds MAXMSGL before its body is read.
func (s *Service) checkLength(r *http.Request) error {
	length := r.ContentLength
	if length > maxMessage {
		return nil // readBody replies with 413
	}
	queue := r.PathValue("q")
	if o := s.opt.Manager.Lookup(qmgr.ClassQueue, queue); o != nil {
		if def := o.Def(); def != nil && def.Kind == "QLOCAL" && length > int64(def.Int("MAXMSGL")) {
			return mqi.E("MQPUT", queue, mqi.MQRC_MSG_TOO_BIG_FOR_Q)
		}
	}
	if length > int64(s.opt.Manager.QmgrDef().Int("MAXMSGL")) {
		return mqi.E("MQPUT", queue, mqi.MQRC_MSG_TOO_BIG_FOR_Q_MGR)
	}
	return nil
}

// decodeText returns the UTF-8 text and the properties of an MQSTR message or a JMS TextMessage.
func decodeText(md mqi.MD, data []byte) (text []byte, props []mqi.Property, err error) {
	props, body, err := mqi.SplitProps(&md, data, false)
	domain := stringProperty(props, proptext.Domain)
	if err != nil || md.Format != formatString && md.Format != "" || strings.HasPrefix(domain, "jms_") && domain != "jms_text" {
		return nil, nil, errNotText(&md)
	}
	if md.CodedCharSetID == 1208 && isText(body) {
		return body, props, nil
	}
	if charset, known := mqi.LookupCharset(md.CodedCharSetID, md.Encoding); known && md.Format == formatString {
		if text, ok := charset.Decode(body); ok {
			return []byte(text), props, nil
		}
	}
	if !isText(body) {
		return nil, nil, exchange.Refuse("MQWB9109E", "message %x with format %q is not text in CCSID %d",
			md.MsgID[:], md.Format, md.CodedCharSetID)
	}
	return body, props, nil
}
