package exchange

import "net/http"

// Handler is a request handler whose error becomes the reply; it must not have written anything then.
type Handler func(w http.ResponseWriter, r *http.Request) error

// RequireCSRFHeader asks for the header that a page in a browser cannot send by accident.
func RequireCSRFHeader(h Handler) Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if _, ok := r.Header[http.CanonicalHeaderKey("ibm-mq-rest-csrf-token")]; !ok {
			return Refuse("MQWB0100E", "the header ibm-mq-rest-csrf-token is missing")
		}
		return h(w, r)
	}
}

// ForQM checks that the path names this queue manager.
func ForQM(name string, h Handler) Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if qm := r.PathValue("qm"); qm != name {
			return Refuse("MQWB0009E", "queue manager %q not found; this is %s", qm, name)
		}
		return h(w, r)
	}
}

// RESTBases begin the paths of each version of IBM's REST API.
var RESTBases = []string{"/ibmmq/rest/v1", "/ibmmq/rest/v2", "/ibmmq/rest/v3"}
