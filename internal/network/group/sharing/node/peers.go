package node

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"

	"github.com/qmgrd/qmgrd/internal/base/paths/resolve"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
)

const (
	statusPath  = "/qmgrd/status"
	membersPath = "/members" // etcd's own

	statusLimit = 2 * time.Second
)

// Role is a member's part in the embedded etcd cluster.
type Role struct{ Votes, Leads bool }

// status is what a node tells its parent and its peers.
type status struct {
	Generation int64           // rises with each recovery of the group
	Problem    string          // why the node is not running
	Damage     string          // what is wrong with its copy
	Roles      map[string]Role // by instance; empty while the node is not running
	Endpoints  []string        // the voters that the member may use
	Settled    bool
	Applied    uint64 // its position in the raft log; Roles is no older
	Usage      sharing.Usage
	Disk       string // identifies the file system
	DiskLimit  int64  // this node's own; Usage has the lowest of all nodes
}

// answers are the statuses of the peers that answered, by address.
type answers map[string]status

func (a answers) generation() (newest int64) {
	for _, s := range a {
		newest = max(newest, s.Generation)
	}
	return newest
}

func (a answers) count(matches func(status) bool) (n int) {
	for _, s := range a {
		if matches(s) {
			n++
		}
	}
	return n
}

func (s status) damaged() bool { return s.Damage != "" }

func addressOf(m *membership.Member) string { return strings.TrimPrefix(m.PeerURLs[0], scheme) }

// peers returns the addresses of the other members as last seen.
func (c Config) peers() []string {
	saved, _ := os.ReadFile(c.Path(peersFile)) // absent until the node has seen another
	addresses := strings.Fields(string(saved))
	if c.Join != "" && !slices.Contains(addresses, c.Join) {
		addresses = append(addresses, c.Join)
	}
	return addresses
}

func (c Config) savePeers(addresses []string) error {
	return c.Save(peersFile, []byte(strings.Join(addresses, "\n")+"\n"))
}

func (c Config) peerClient() *http.Client {
	return &http.Client{Transport: &http.Transport{IdleConnTimeout: requestLimit,
		DialTLSContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			settings, err := c.groupTLS()
			if err != nil {
				return nil, err
			}
			return resolve.DialTLS(ctx, address, requestLimit, settings)
		}}}
}

// fetch reads a peer's answer. That is the zero value if the peer's release does not have the path.
func fetch[T any](ctx context.Context, client *http.Client, address, path string, limit time.Duration) (answer T, err error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, scheme+address+path, nil)
	if err != nil {
		return answer, err
	}
	resp, err := client.Do(req)
	if err != nil {
		return answer, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, sharing.MaxValue))
	switch {
	case err != nil, resp.StatusCode == http.StatusNotFound:
	case resp.StatusCode != http.StatusOK:
		err = errors.New("the member has not joined its group yet")
	default:
		err = json.Unmarshal(body, &answer)
	}
	return answer, err
}

// listNodes asks one node for etcd's membership. It needs no quorum.
func (c Config) listNodes(ctx context.Context, address string) ([]*membership.Member, error) {
	client := c.peerClient()
	defer client.CloseIdleConnections()
	return fetch[[]*membership.Member](ctx, client, address, membersPath, requestLimit)
}

// votersOf returns the other voters that peers of the newest generation know.
func (c Config) votersOf(ctx context.Context, peers answers) (urls []string) {
	newest := max(peers.generation(), c.generation())
	for address, s := range peers {
		if s.Generation == newest {
			nodes, _ := c.listNodes(ctx, address) // another peer may answer
			urls = append(urls, voterURLs(nodes)...)
		}
	}
	urls = slices.DeleteFunc(urls, func(u string) bool {
		_, running := peers[c.Advertise]
		return u == scheme+c.Advertise && !running
	})
	slices.Sort(urls)
	return peers.preferSound(slices.Compact(urls))
}

// preferSound leaves out the nodes with a damaged copy, unless there are no others.
func (a answers) preferSound(urls []string) []string {
	sound := slices.DeleteFunc(slices.Clone(urls), func(u string) bool { return a[strings.TrimPrefix(u, scheme)].damaged() })
	if len(sound) == 0 {
		return urls
	}
	return sound
}

func voterURLs(nodes []*membership.Member) (urls []string) {
	for _, n := range nodes {
		if !n.IsLearner {
			urls = append(urls, n.PeerURLs...)
		}
	}
	return urls
}
