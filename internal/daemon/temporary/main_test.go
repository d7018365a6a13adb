package temporary

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/qmgrd/qmgrd/mq"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

func start(t *testing.T, script string) *Server {
	t.Helper()
	return startWith(t, Options{Standalone: true}, script)
}

func startWith(t *testing.T, o Options, script string) *Server {
	t.Helper()
	file := filepath.Join(t.TempDir(), "test.mqsc")
	must(t, os.WriteFile(file, []byte(script), 0o600))
	o.Scripts, o.Log = []string{file}, io.Discard
	s, err := Start(t.Context(), o)
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	return s
}

func connect(t *testing.T, s *Server) *mq.Conn {
	t.Helper()
	c, err := mq.Connect(t.Context(), mq.Options{Addr: s.Address, Channel: s.Channel, User: "anybody", Password: "anything"})
	must(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

func open(t *testing.T, c *mq.Conn, name string) *mq.Queue {
	t.Helper()
	q, err := c.Open(t.Context(), name, mq.InputShared|mq.Output)
	must(t, err)
	return q
}

// request takes headers as names and values.
func request(t *testing.T, method, url, body string, headers ...string) (status int, reply string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	must(t, err)
	r.Close = true
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	r.Host = r.Header.Get("Host")
	resp, err := http.DefaultClient.Do(r)
	must(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	must(t, err)
	return resp.StatusCode, string(text)
}

func post(t *testing.T, s *Server, action string) {
	t.Helper()
	if status, reply := request(t, "POST", s.HTTP+"/qmgrd/"+action, ""); status != http.StatusNoContent {
		t.Fatalf("%s: %d %s", action, status, reply)
	}
}

func mqsc(t *testing.T, s *Server, script string) string {
	t.Helper()
	_, report := request(t, "POST", s.HTTP+"/ibmmq/rest/v2/admin/action/qmgr/QM1/mqsc", script, "Content-Type", "text/plain", "ibm-mq-rest-csrf-token", "x")
	return report
}

// drain returns the bodies on a queue, separated by blanks.
func drain(t *testing.T, q *mq.Queue) string {
	t.Helper()
	var bodies []string
	for m, err := range q.Messages(t.Context(), mq.GetOptions{Properties: true}) {
		must(t, err)
		bodies = append(bodies, string(m.Body))
	}
	return strings.Join(bodies, " ")
}

func expect(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}
