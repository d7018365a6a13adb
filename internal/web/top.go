package web

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/diagnosis"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/recovery"
)

// topTopics is how many topics one answer names: the most published ones.
const topTopics = 200

// Top is the answer of /qmgrd/top, what qmgrd top draws. Counters only grow while the process lives: rates are the
// differences of two answers by their Time.
type Top struct {
	Name     string  `json:"name"`
	Status   string  `json:"status"`
	Time     float64 `json:"time"` // seconds, Unix
	Uptime   float64 `json:"uptime"`
	Conns    int     `json:"connections"`
	Topics   int     `json:"topics"`        // TPCOUNT
	Subs     int     `json:"subscriptions"` // SUBCOUNT
	Commits  uint64  `json:"commits"`
	Syncs    uint64  `json:"syncs"`
	Written  uint64  `json:"writtenBytes"`
	LogBytes uint64  `json:"logBytes"`

	Published uint64     `json:"published"`
	Queues    []TopQueue `json:"queues"`
	Sums      string     `json:"sums,omitempty"` // if the request has the parameter known; see top_changes.go
	// ByTopic counts since somebody began to look; it begins anew when nobody has for some seconds. OtherTopics came for
	// topics that are not listed.
	ByTopic     []TopTopic `json:"byTopic"`
	OtherTopics uint64     `json:"otherTopics"`

	Channels []TopChannel        `json:"channels,omitempty"`
	Findings []diagnosis.Finding `json:"findings,omitempty"`
}

// TopQueue is a local queue.
type TopQueue struct {
	Name  string `json:"name"`
	Depth int    `json:"depth"`
	Max   int    `json:"maxDepth"`
	In    int    `json:"inputHandles"`
	Out   int    `json:"outputHandles"`
	Puts  uint64 `json:"puts"`
	Gets  uint64 `json:"gets"`
}

// TopTopic is a topic string.
type TopTopic struct {
	Topic     string `json:"topic"`
	Published uint64 `json:"published"`
}

func (s *Server) getTop(w http.ResponseWriter, r *http.Request) error {
	a, st, now := s.opt.Manager.Activity(), s.opt.Store.Stats(), s.opt.Clock.Now()
	status := s.opt.Status()
	t := Top{Name: s.opt.Name, Status: status.Status, Time: float64(now.UnixMilli()) / 1000,
		Uptime: now.Sub(s.started).Seconds(), Conns: a.Conns, Topics: a.Topics, Subs: a.Subs, Commits: st.Commits,
		Syncs: st.Syncs, Written: st.BytesWritten, LogBytes: st.LogBytes, Published: a.Published,
		Queues: make([]TopQueue, 0, len(a.Queues)), ByTopic: []TopTopic{}, OtherTopics: a.OtherTopics}
	for _, q := range a.Queues {
		t.Queues = append(t.Queues, TopQueue(q))
	}
	if query := r.URL.Query(); query.Has("known") {
		t.omitKnown(query.Get("known"))
	}
	slices.SortFunc(t.Queues, byQueueName)
	slices.SortFunc(a.ByTopic, func(x, y qmgr.TopicActivity) int {
		if x.Published != y.Published {
			return map[bool]int{true: -1, false: 1}[x.Published > y.Published]
		}
		return strings.Compare(x.Topic, y.Topic)
	})
	for i, x := range a.ByTopic {
		if i < topTopics {
			t.ByTopic = append(t.ByTopic, TopTopic(x))
		} else {
			t.OtherTopics += x.Published
		}
	}
	if s.opt.Network != nil {
		t.Channels = s.opt.Network.Channels()
	}
	t.Findings = append(s.diagnose(r), replicationFindings(status.NativeHA)...)
	writeJSON(w, http.StatusOK, &t)
	return nil
}

// diagnose shows a channel's error only to administrators, like the error log that also has it.
func (s *Server) diagnose(r *http.Request) []diagnosis.Finding {
	if s.opt.Network == nil {
		return diagnosis.Examine(s.opt.Manager, nil, identityOf(r).Admin)
	}
	var channels []diagnosis.Channel
	for _, c := range s.opt.Network.Channels() {
		channel := diagnosis.Channel{Name: c.Name, Status: c.Status}
		if c.LastError != nil && identityOf(r).Admin {
			channel.LastError = diagnosis.ChannelError(c.LastError)
		}
		channels = append(channels, channel)
	}
	findings := diagnosis.Examine(s.opt.Manager, channels, identityOf(r).Admin)
	if len(s.opt.Status().Listeners) == 0 {
		findings = append(findings, diagnosis.WithoutListener(s.opt.Manager)...)
	}
	return findings
}

// replicationFindings names the copies that could not take over. The console shows the same among the warnings of the status.
func replicationFindings(ha *NativeHA) (findings []diagnosis.Finding) {
	if ha == nil {
		return nil
	}
	if groups := ha.Groups; groups != nil && groups.Status != recovery.Normal {
		findings = append(findings, diagnosis.Finding{Kind: "recovery group", Name: groups.Remote.Name, Problem: groups.Status,
			Cause: cmp.Or(groups.Problem, "the copy is not in sync")})
	}
	for _, instance := range ha.Instances {
		if instance.NotReady != "" && len(ha.Instances) > 1 {
			findings = append(findings, diagnosis.Finding{Kind: "instance", Name: instance.Name, Problem: recovery.NotReady, Cause: instance.NotReady})
		}
	}
	return findings
}
