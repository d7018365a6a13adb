package saslauthd

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// clientOf returns a client whose requests go to answer. It counts the connections.
func clientOf(answer func(conn net.Conn, fields []string)) (*Client, *atomic.Int32) {
	c, calls := New("/run/mux", clock.Real()), new(atomic.Int32)
	c.dial = func(context.Context) (net.Conn, error) {
		calls.Add(1)
		ours, theirs := net.Pipe()
		go func() {
			defer theirs.Close()
			fields := make([]string, 4)
			for i := range fields {
				fields[i], _ = readField(theirs)
			}
			answer(theirs, fields)
		}()
		return ours, nil
	}
	return c, calls
}

func TestOnlyOKAdmits(t *testing.T) {
	const admitted, refused, unavailable = 0, 1, 2
	for reply, want := range map[string]int{
		"\x00\x02OK": admitted, "\x00\x0cOK \"Success\"": admitted, "\x00\x11NO PAM auth error": refused, "\x00\x02NO": refused,
		"": unavailable, "\x00\x00": unavailable, "\x00\x04OKAY": unavailable, "\x00\x05OK": unavailable, "\xff\xffOK": unavailable,
		"\x00\x06secret": unavailable,
	} {
		c, _ := clientOf(func(conn net.Conn, fields []string) {
			if got := strings.Join(fields, "|"); got != "app|secret|ibmmq|" {
				t.Errorf("request %q", got)
			}
			_, _ = io.WriteString(conn, reply)
		})
		err := c.Check(t.Context(), "app", "secret")
		if (err == nil) != (want == admitted) || errors.Is(err, auth.ErrUnavailable) != (want == unavailable) {
			t.Errorf("reply %q: %v", reply, err)
		}
		if err != nil && strings.Contains(err.Error(), "secret") {
			t.Errorf("the password is in %q", err)
		}
	}
}

func TestAmbiguousFieldsAreNotSent(t *testing.T) {
	c, calls := clientOf(func(conn net.Conn, _ []string) { _, _ = conn.Write(encode("OK")) })
	for _, given := range [][2]string{{"app", "secret\x00x"}, {"app\x00x", "secret"}, {"app", ""}, {"", "secret"},
		{"app", strings.Repeat("x", maxField+1)}, {"app", strings.Repeat("x", 1<<16+6)}} {
		if err := c.Check(t.Context(), given[0], given[1]); err == nil || errors.Is(err, auth.ErrUnavailable) || calls.Load() > 0 {
			t.Errorf("%.20q: %v after %d requests", given, err, calls.Load())
		}
	}
}

func TestChecksTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, calls := clientOf(func(conn net.Conn, _ []string) {
			time.Sleep(10 * time.Millisecond)
			_, _ = conn.Write(encode("OK"))
		})
		var logins sync.WaitGroup
		for range maxPending {
			logins.Go(func() {
				if err := c.Check(t.Context(), "app", "secret"); err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		if calls.Load() != maxRunning {
			t.Errorf("%d checks run at once", calls.Load())
		}
		if err := c.Check(t.Context(), "app", "secret"); !errors.Is(err, auth.ErrUnavailable) {
			t.Errorf("one check too many: %v", err)
		}
		logins.Wait()
	})
}

func TestSilentServiceDelaysOneLoginAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var answers atomic.Bool
		c, calls := clientOf(func(conn net.Conn, _ []string) {
			if answers.Load() {
				_, _ = conn.Write(encode("OK"))
			}
			_, _ = io.Copy(io.Discard, conn)
		})
		fails := func() {
			if err := c.Check(t.Context(), "app", "secret"); !errors.Is(err, auth.ErrUnavailable) {
				t.Errorf("got %v, want an outage", err)
			}
		}
		start := time.Now()
		var logins sync.WaitGroup
		for range 50 {
			logins.Go(fails)
		}
		logins.Wait()
		logins.Go(fails)
		synctest.Wait()
		fails()
		if waited := time.Since(start); waited != timeout || calls.Load() != maxRunning+1 {
			t.Errorf("%d requests in %v of virtual time", calls.Load(), waited)
		}
		logins.Wait()
		answers.Store(true)
		if err := c.Check(t.Context(), "app", "secret"); err != nil || c.silent.Load() {
			t.Errorf("after the outage: %v", err)
		}
	})
}

func FuzzReadField(f *testing.F) {
	f.Add(encode("OK"))
	f.Add([]byte("\xff\xffNO"))
	f.Fuzz(func(t *testing.T, data []byte) {
		field, err := readField(bytes.NewReader(data))
		if err == nil && (len(field) > maxField || !bytes.HasPrefix(data, encode(field))) {
			t.Errorf("read %q from %q", field, data)
		}
	})
}
