package adminsock

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
)

// dropPackets makes a connection ignore all that arrives, like a machine that has lost its power.
func dropPackets(conn net.Conn) error {
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		return err
	}
	controlErr := raw.Control(func(fd uintptr) { // no packet has this TTL; a socket filter would need privileges
		err = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_MINTTL, 255)
	})
	return errors.Join(controlErr, err)
}

func TestOnlyASilentMachineBreaksTheLink(t *testing.T) {
	testtier.Long(t)
	const limit = 2 * time.Second
	type connKey struct{}
	for name, silentAfter := range map[string]string{"request unacknowledged": greetingPath, "awaiting the reply": "/put", "slow": ""} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				_, _ = io.Copy(io.Discard, r.Body)
				if r.URL.Path == "/put" {
					_ = http.NewResponseController(w).Flush() // which acknowledges the request
				}
				if r.URL.Path == greetingPath {
					_, _ = io.WriteString(w, `{"status":"live"}`)
				}
				if r.URL.Path == silentAfter {
					if err := dropPackets(r.Context().Value(connKey{}).(*tls.Conn).NetConn()); err != nil {
						t.Error(err)
					}
				}
				switch {
				case r.URL.Path == "/put" && silentAfter == "":
					time.Sleep(2 * limit)
				case r.URL.Path == "/put":
					<-t.Context().Done()
				}
			}))
			server.Config.ConnContext = func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) }
			server.StartTLS()
			t.Cleanup(server.Close)
			c := newHTTPS(Server{URL: server.URL, TLS: server.Client().Transport.(*http.Transport).TLSClientConfig}, limit)
			defer c.Close()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // only catches a hang
			defer cancel()
			resp, err := c.Do(ctx, Request{Method: http.MethodPost, Path: "/put", Body: strings.NewReader("message")})
			if err == nil {
				defer resp.Body.Close()
				_, err = io.Copy(io.Discard, resp.Body)
			}
			broken, _ := errors.AsType[*LinkError](err)
			timedOut := broken != nil && errors.Is(broken.Cause, unix.ETIMEDOUT) && broken.Outcome == "the change may have been made"
			if silentAfter == "" && err != nil || silentAfter != "" && !timedOut {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestAFullWindowIsNotSilence(t *testing.T) {
	testtier.Long(t)
	const limit = time.Second
	for name, dies := range map[string]bool{"paused": false, "paused and then gone": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			reader, err := net.Dial("tcp", l.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer reader.Close()
			writer, err := l.Accept()
			if err != nil {
				t.Fatal(err)
			}
			defer writer.Close()
			LimitSilence(writer.(*net.TCPConn), limit, func() { writer.Close() })
			_ = writer.SetWriteDeadline(time.Now().Add(limit / 4))
			for err == nil { // until the window is full
				_, err = writer.Write(make([]byte, 1<<20))
			}
			if dies {
				err = dropPackets(reader)
			} else {
				time.Sleep(4 * limit)
				_, err = reader.Write([]byte("x"))
			}
			if err != nil {
				t.Fatal(err)
			}
			_ = writer.SetReadDeadline(time.Now().Add(time.Minute)) // only catches a hang
			if _, err := writer.Read(make([]byte, 1)); dies != errors.Is(err, net.ErrClosed) || !dies && err != nil {
				t.Errorf("got %v", err)
			}
		})
	}
}
