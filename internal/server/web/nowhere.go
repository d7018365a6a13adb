package web

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// nowhere answers what no path takes: 405 and the methods there are when the path is one, else 404.
func nowhere(mux *http.ServeMux, w http.ResponseWriter, r *http.Request) error {
	var allow []string
	for _, m := range []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete} {
		try := r.Clone(r.Context())
		try.Method = m
		if _, pattern := mux.Handler(try); strings.HasPrefix(pattern, m+" ") || m == http.MethodHead && strings.HasPrefix(pattern, "GET ") {
			allow = append(allow, m)
		}
	}
	if len(allow) == 0 {
		return exchange.Refuse("MQWB9107E", "no resource for %s %s", r.Method, exchange.Clip(r.URL.Path))
	}
	w.Header().Set("Allow", strings.Join(allow, ", "))
	return exchange.Refuse("MQWB9115E", "%s is not allowed for %s, use %s", r.Method, exchange.Clip(r.URL.Path), strings.Join(allow, ", "))
}

// dropFinalSlash makes a path of the REST API mean the same with and without a final slash. An encoded slash is data.
func dropFinalSlash(u *url.URL) {
	if strings.HasPrefix(u.Path, "/ibmmq/rest/") && strings.HasSuffix(u.EscapedPath(), "/") {
		u.Path, u.RawPath = strings.TrimSuffix(u.Path, "/"), strings.TrimSuffix(u.RawPath, "/")
	}
}
