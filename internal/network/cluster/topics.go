package cluster

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/cluster/directory"
	"github.com/qmgrd/qmgrd/internal/network/cluster/repos"
)

// topicDef is one member's definition of a clustered topic.
type topicDef struct {
	owner   *member
	name    string
	attrs   attributes
	since   int64  // when it was first advertised with its CLROUTE
	version uint64 // of the owner's set at that time
	state   string // CLSTATE
}

// topicHost pairs a topic string with a member that defines it.
type topicHost struct {
	owner *member
	topic string
}

func (t *topicDef) valid() bool { return t.state != "INVALID" }

func decodeTopic(owner *member, record repos.Record) topicDef {
	f := fields(record.Value)
	return topicDef{owner: owner, name: record.Name(), attrs: topicRecord.decode(record.Value),
		since: number(f.Get("since")), version: uint64(number(f.Get("version")))}
}

// branches yields a topic string and those above it.
func branches(topic string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for i := len(topic); i >= 0; i-- {
			if (i == len(topic) || i == 0 || topic[i] == '/') && !yield(topic[:i]) {
				return
			}
		}
	}
}

// routings records which parts of the topic tree have which CLROUTE.
type routings struct{ at, below map[routing]bool }

type routing struct {
	cluster, topic string
	topicHost      bool
}

func routingOf(cluster, topic, clroute string) routing {
	return routing{cluster, topic, clroute == "TOPICHOST"}
}

func (t *topicDef) routing() routing {
	return routingOf(t.owner.cluster, t.attrs["TOPICSTR"], t.attrs["CLROUTE"])
}

func newRoutings() routings { return routings{map[routing]bool{}, map[routing]bool{}} }

func (rs routings) add(r routing) {
	rs.at[r] = true
	for r.topic = range branches(r.topic) {
		rs.below[r] = true
	}
}

// conflicts reports whether the other CLROUTE is in use at, above or below a topic.
func (rs routings) conflicts(r routing) bool {
	r.topicHost = !r.topicHost
	found := rs.below[r]
	for r.topic = range branches(r.topic) {
		found = found || rs.at[r]
	}
	return found
}

// resolveTopics decides the state of each definition and the topics in effect. Every member reaches the same result:
// in a conflict the earliest definition wins, then the lowest QMID.
func (s *Service) resolveTopics(v *view) {
	for _, m := range v.members {
		v.topicDefs = append(v.topicDefs, m.topics...)
	}
	if len(v.topicDefs) > 0 && s.qm.QmgrDef().Get("PSCLUS") == "DISABLED" {
		s.warn("ignoring clustered topics, such as %s of %s, because of PSCLUS(DISABLED)", v.topicDefs[0].name, v.topicDefs[0].owner.Name)
		v.topicDefs = nil
	}
	slices.SortStableFunc(v.topicDefs, func(a, b topicDef) int { return cmp.Compare(a.since, b.since) })
	v.routings, v.hosts = newRoutings(), map[topicHost]bool{}
	for i := range v.topicDefs {
		t := &v.topicDefs[i]
		if v.routings.conflicts(t.routing()) {
			t.state = "INVALID"
			s.warn("cluster %s: topic %s of %s is not used, because CLROUTE(%s) conflicts with an earlier definition; remove it from the cluster",
				t.owner.cluster, t.name, t.owner.Name, t.attrs["CLROUTE"])
			continue
		}
		v.routings.add(t.routing())
		if t.attrs["PUB"] != "DISABLED" {
			v.hosts[topicHost{t.owner, t.attrs["TOPICSTR"]}] = true
		}
		if t.state = "ACTIVE"; t.owner.local && v.clusters[t.owner.cluster].confirmed < t.version {
			t.state = "PENDING"
		}
	}
	slices.SortFunc(v.topicDefs, func(a, b topicDef) int {
		return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.owner.QMID, b.owner.QMID))
	})
	v.topics = s.effectiveTopics(v.topicDefs)
}

// effectiveTopics merges the valid definitions of each name. They are sorted by name and QMID.
func (s *Service) effectiveTopics(defs []topicDef) (out []directory.Topic) {
	index := map[[2]string]int{}
	for _, d := range defs {
		key := [2]string{d.owner.cluster, d.name}
		switch i, known := index[key]; {
		case !d.valid():
		case known:
			s.mergeTopic(&out[i], &d)
		default:
			index[key] = len(out)
			out = append(out, directory.Topic{Name: d.name, TopicString: d.attrs["TOPICSTR"], Cluster: d.owner.cluster,
				TopicHost: d.routing().topicHost, Hosts: []string{d.owner.Name}, Attrs: maps.Clone(d.attrs)})
		}
	}
	for _, t := range out {
		slices.Sort(t.Hosts)
		if local := s.definition(objdef.ClassTopic, t.Name); local != nil && local.Get("TOPICSTR") == t.TopicString {
			for keyword := range t.Attrs {
				if keyword != "CLROUTE" {
					t.Attrs[keyword] = local.Get(keyword)
				}
			}
		}
	}
	return out
}

func (s *Service) mergeTopic(t *directory.Topic, d *topicDef) {
	for keyword, value := range d.attrs {
		if value != t.Attrs[keyword] && !slices.Contains([]string{"ALTDATE", "ALTTIME", "DESCR", "PUB"}, keyword) {
			s.warn("cluster %s: %s and %s define topic %s with different %s; that of %[2]s is used", t.Cluster, t.Hosts[0], d.owner.Name, t.Name, keyword)
		}
	}
	if d.attrs["TOPICSTR"] != t.TopicString {
		return
	}
	if t.Hosts = append(t.Hosts, d.owner.Name); t.Attrs["PUB"] == "DISABLED" {
		t.Attrs["PUB"] = d.attrs["PUB"]
	}
}

// knownRoutings returns the valid routings, with local topics as they are now, except for one of them.
func (s *Service) knownRoutings(except string) routings {
	known := newRoutings()
	for _, t := range s.view.Load().topicDefs {
		if d := s.definition(objdef.ClassTopic, t.name); t.owner.local && (t.name == except || d == nil || !clustered(d)) {
			continue
		}
		if t.valid() {
			known.add(t.routing())
		}
	}
	return known
}

// routingConflicts asks the view first, which is quick but may still hold a local topic that has just been changed.
func (s *Service) routingConflicts(topic *objdef.Def) bool {
	r := routingOf(topic.Get("CLUSTER"), topic.Get("TOPICSTR"), topic.Get("CLROUTE"))
	return s.view.Load().routings.conflicts(r) && s.knownRoutings(topic.Name).conflicts(r)
}

func (s *Service) validateTopic(r *executor.Request, old, next *objdef.Def) *attr.Reply {
	switch {
	case old != nil && old.Get("CLUSTER") == next.Get("CLUSTER"):
	case r.Manager().QmgrDef().Get("PSCLUS") == "DISABLED":
		return command.Conflict(mqi.MQRCCF_PSCLUS_DISABLED_TOPDEF, next.Name, "a topic cannot be clustered while the queue manager has PSCLUS(DISABLED)")
	case s.routingConflicts(next):
		return command.Conflict(mqi.MQRCCF_CLUSTER_TOPIC_CONFLICT, next.Name,
			"CLROUTE conflicts with a clustered topic at, above or below this one; see DISPLAY TCLUSTER(*) TOPICSTR CLROUTE")
	}
	return nil
}

func (s *Service) validateQmgr(r *executor.Request, old, next *objdef.Def) *attr.Reply {
	if old == nil || old.Get("PSCLUS") == "DISABLED" || next.Get("PSCLUS") != "DISABLED" {
		return nil
	}
	clusteredTopic := func(d *objdef.Def) bool { return clustered(d) && d.Name != objdef.TemplateOf(d.Kind) }
	if slices.ContainsFunc(r.Manager().Definitions("*", objdef.ClassTopic), clusteredTopic) || len(s.knownRoutings("").at) > 0 {
		return command.Conflict(mqi.MQRCCF_PSCLUS_TOPIC_EXISTS, r.Manager().Name(), "PSCLUS cannot be disabled while clustered topics exist")
	}
	return nil
}
