package resolve

import (
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/paths/resolve/resolvetest"
)

func TestLastAddressesOutlastAFailureButNotAnAnswer(t *testing.T) {
	host := resolvetest.NewHost(resolvetest.Fails)
	after := func(ip string, b resolvetest.Behavior, want ...string) {
		t.Helper()
		resolvetest.SetAddress(host, ip, b)
		<-start(host).done // this one may have begun before the change
		<-start(host).done
		if got, err := addressesOf(t.Context(), host); !slices.Equal(got, want) || (err != nil) != (want == nil) {
			t.Fatalf("got %v, %v; want %v", got, err, want)
		}
	}
	after("127.0.0.1", resolvetest.Fails)
	after("127.0.0.1", resolvetest.Answers, "127.0.0.1")
	after("127.0.0.2", resolvetest.Fails, "127.0.0.1")
	after("127.0.0.2", resolvetest.Answers, "127.0.0.2")
	after("127.0.0.2", resolvetest.NoSuchName)
}

func TestEveryAddressIsTried(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	conn, err := dialAny(t.Context(), []string{"127.0.0.2", "127.0.0.3", "127.0.0.1"}, port)
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
}

func TestSilentServerIsSkippedOnlyWhileAnotherAnswers(t *testing.T) {
	now := clock.NewFake(time.Now())
	servers := &nameServers{clock: now, failedAt: map[string]time.Time{}}
	after := func(server string, err error, want string) {
		t.Helper()
		servers.note(server, err)
		if got := servers.choose("first"); got != want {
			t.Fatalf("the %s server is asked", got)
		}
	}
	after("first", os.ErrDeadlineExceeded, "first")
	after("second", nil, "second")
	after("second", os.ErrDeadlineExceeded, "first")
	now.Advance(skipTime)
	after("second", nil, "first")
}
