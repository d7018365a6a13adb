package node

import (
	"encoding/json"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newConfig returns the first member of a group, with a new key and no data.
func newConfig(t *testing.T) Config {
	c := Config{Group: "QSG1", Member: "QM1", Dir: filepath.Join(t.TempDir(), "group")}
	must(t, Create(t.Context(), &c, "", nil))
	return c
}

// leaderlessVoters starts peers that report a cluster of three voters and serve no requests, as during an election.
func leaderlessVoters(t *testing.T, key Config, running int) (addresses []string) {
	var nodes []*membership.Member
	var servers []*httptest.Server
	for range 3 {
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == membersPath {
				_ = json.NewEncoder(w).Encode(nodes)
			} else {
				http.NotFound(w, r)
			}
		}))
		t.Cleanup(s.Close)
		address := s.Listener.Addr().String()
		servers, addresses = append(servers, s), append(addresses, address)
		nodes = append(nodes, &membership.Member{RaftAttributes: membership.RaftAttributes{PeerURLs: []string{scheme + address}}})
	}
	for _, s := range servers[:running] {
		settings, err := key.groupTLS()
		must(t, err)
		s.TLS, s.Config.ErrorLog = settings, log.New(io.Discard, "", 0)
		s.StartTLS()
	}
	for _, s := range servers[running:] {
		s.Listener.Close()
	}
	return addresses
}

func TestRecoveryIsRefusedWhileTheGroupMayHaveAQuorum(t *testing.T) {
	for name, test := range map[string]struct {
		running  int
		otherKey bool
		want     string
	}{
		"election":      {2, false, "needs no recovery"},
		"another key":   {2, true, "different group key"},
		"lost majority": {1, false, "no usable copy"}, // the next check
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newConfig(t)
			key := c
			if test.otherKey {
				key = newConfig(t)
			}
			must(t, c.savePeers(leaderlessVoters(t, key, test.running)))
			if err := Recover(t.Context(), c, func(string) {}); err == nil || !strings.Contains(err.Error(), test.want) {
				t.Fatalf("got %v, want %q", err, test.want)
			}
		})
	}
}

// The next command finds either the old copy with the old generation, or the new copy with the new one.
func TestInterruptedRecoveryIsAtomic(t *testing.T) {
	for name, test := range map[string]struct {
		old, rebuilt string // their directories at the interruption
		copy         string
		generation   int64
	}{
		"before the swap":   {etcdDir, rebuiltDir, "old", 0},
		"during the swap":   {supersededDir, rebuiltDir, "rebuilt", 7},
		"before generation": {supersededDir, etcdDir, "rebuilt", 7},
	} {
		t.Run(name, func(t *testing.T) {
			c := newConfig(t)
			for dir, text := range map[string]string{test.old: "old", test.rebuilt: "rebuilt"} {
				must(t, os.Mkdir(c.Path(dir), 0o700))
				must(t, Config{Dir: c.Path(dir)}.Save("copy", []byte(text)))
			}
			must(t, Config{Dir: c.Path(test.rebuilt)}.saveGeneration(7))
			_ = Recover(t.Context(), c, func(string) {}) // it refuses a copy without a database
			text, _ := os.ReadFile(c.Path(etcdDir + "/copy"))
			if _, err := os.Stat(c.Path(rebuiltDir)); err == nil || string(text) != test.copy || c.generation() != test.generation {
				t.Fatalf("copy %q has generation %d; %s: %v", text, c.generation(), rebuiltDir, err)
			}
		})
	}
}
