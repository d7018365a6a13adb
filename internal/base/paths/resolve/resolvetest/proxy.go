package resolvetest

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
)

// StartProxy returns the URL of a proxy that connects every caller to target, or refuses all if that is blank.
func StartProxy(t testing.TB, target string) string {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		server, err := net.Dial("tcp", target)
		if err != nil {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		defer server.Close()
		client, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		_, _ = io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
		go func() {
			defer client.Close()
			_, _ = io.Copy(client, server)
		}()
		_, _ = io.Copy(server, client)
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}
