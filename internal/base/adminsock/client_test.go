package adminsock

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/paths"
)

func serve(t *testing.T, handler http.HandlerFunc) *Client {
	socket := filepath.Join(t.TempDir(), paths.SocketName)
	l, err := paths.ListenUnix(socket)
	if err != nil {
		t.Fatal(err)
	}
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: handler}}
	server.Start()
	t.Cleanup(server.Close)
	return New(socket)
}

func TestRequestAndRefusal(t *testing.T) {
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		user, password, _ := r.BasicAuth()
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprintf(w, `{"error":[{"reasonCode":2035,"message":"%s:%s %s"}]}`, user, password, r.RequestURI)
	})
	c.User, c.Password = "app", "secret"
	resp, err := c.Do(t.Context(), Request{Method: http.MethodPost, Path: MQSCPath("A/%"), Query: url.Values{"wait": {"1"}}})
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	want := Refusal{"app:secret /ibmmq/rest/v3/admin/action/qmgr/A%2F%25/mqsc?wait=1", 2035, "", http.StatusForbidden}
	if got, ok := errors.AsType[*Refusal](ReadRefusal(resp)); !ok || *got != want {
		t.Errorf("%#v", got)
	}
}

func TestMissingSocketDiffersFromMissingReply(t *testing.T) {
	request := Request{Method: http.MethodGet, Path: "/"}
	if _, err := New(filepath.Join(t.TempDir(), "none")).Do(t.Context(), request); !NotConnected(err) || !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("no socket: %v", err)
	}
	c := serve(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	if _, err := c.Do(t.Context(), request); err == nil || NotConnected(err) {
		t.Errorf("no reply: %v", err)
	}
}
