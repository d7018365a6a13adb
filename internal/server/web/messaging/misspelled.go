package messaging

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// An ignored selector removes the wrong message, and an ignored header can make a message nonpersistent, so HTTPS
// refuses unknown names. The socket and --http-insecure have always ignored them, and programs may rely on that.

var (
	selectionParameters = []string{"messageId", "correlationId", "wait"}
	// hdrMsgID is accepted so that the headers of a received message can be sent on.
	descriptorHeaders = []string{hdrCorrelID, hdrExpiry, hdrPersistence, hdrPriority, hdrReplyTo, hdrMsgID}
)

// selectionQuery parses the query of a request that selects messages. Unlike URL.Query, it drops nothing.
func selectionQuery(r *http.Request) (url.Values, error) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, exchange.Refuse("MQWB9104E", "%v; percent-encode the values in the query", err)
	}
	strict := r.TLS != nil && r.Method == http.MethodDelete
	for name := range query {
		if !slices.Contains(selectionParameters, name) && (strict || containsFold(selectionParameters, name)) {
			return nil, exchange.Refuse("MQWB9104E", "unknown query parameter %s: use %s",
				exchange.Clip(name), strings.Join(selectionParameters, ", "))
		}
	}
	return query, nil
}

func checkDescriptorHeaders(r *http.Request) error {
	if r.TLS == nil {
		return nil
	}
	for name := range r.Header {
		if strings.HasPrefix(name, "Ibm-Mq-Md-") && !containsFold(descriptorHeaders, name) {
			return exchange.Refuse("MQWB9104E", "unknown header %s: use %s", exchange.Clip(name), strings.Join(descriptorHeaders, ", "))
		}
	}
	return nil
}

func containsFold(names []string, name string) bool {
	return slices.ContainsFunc(names, func(known string) bool { return strings.EqualFold(known, name) })
}
