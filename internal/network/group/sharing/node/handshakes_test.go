package node

import (
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestIdleSocketsAreLimitedAndMembersStayConnected(t *testing.T) {
	for name, http2 := range map[string]bool{"raft": false, "gRPC": true} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { w.Header().Set("Peer", r.RemoteAddr) }))
			server.EnableHTTP2, server.Config.ConnState, server.Config.ErrorLog = http2, new(handshakes).track, log.New(io.Discard, "", 0)
			server.StartTLS()
			defer server.Close()
			memberAddress := func() string {
				resp, err := server.Client().Get(server.URL)
				if err != nil {
					t.Fatal(err)
				}
				defer resp.Body.Close()
				return resp.Header.Get("Peer")
			}
			before := memberAddress()
			var idle []net.Conn
			for range maxHandshakes + 1 {
				c, err := net.Dial("tcp", server.Listener.Addr().String())
				if err != nil {
					t.Fatal(err)
				}
				defer c.Close()
				idle = append(idle, c)
			}
			_ = idle[0].SetReadDeadline(time.Now().Add(time.Minute))
			if _, err := idle[0].Read(make([]byte, 1)); err != io.EOF {
				t.Errorf("the oldest idle socket: %v", err)
			}
			if memberAddress() != before {
				t.Error("the member's connection was closed")
			}
			server.Client().CloseIdleConnections()
			memberAddress() // a member can still connect
		})
	}
}
