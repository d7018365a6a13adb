package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/cluster/repos"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// reviewDelay is how long the definitions must be unchanged before incomplete ones are reported.
const reviewDelay = 3 * time.Second

// manualSender is a CLUSSDR definition.
type manualSender struct {
	def      *objdef.Def
	name     string // blank while +QMNAME+ is unresolved
	clusters []string
}

func (s *Service) hooks() []qmgr.ObjectHook {
	changed := func(old, next *objdef.Def) {
		if s.concerns(old) || s.concerns(next) {
			s.changes.Add(1)
			s.wake.raise()
		}
		if isSystemQueue(old) || isSystemQueue(next) {
			s.updated.raise()
		}
	}
	return []qmgr.ObjectHook{
		{Class: objdef.ClassQueue, Changed: changed},
		{Class: objdef.ClassTopic, Changed: changed},
		{Class: objdef.ClassQmgr, Changed: changed},
		{Class: objdef.ClassChannel, Changed: changed},
		{Class: objdef.ClassNamelist, Changed: changed},
	}
}

func (s *Service) checks() []executor.Check {
	return []executor.Check{
		{Class: objdef.ClassQueue, Validate: s.validateTransmitQueue,
			Concerns: func(old, _ *objdef.Def) bool { return old != nil && old.Get("USAGE") == "XMITQ" }},
		{Class: objdef.ClassTopic, Validate: s.validateTopic,
			Concerns: func(_, next *objdef.Def) bool { return next != nil && clustered(next) }},
		{Class: objdef.ClassQmgr, Validate: s.validateQmgr},
		{Class: objdef.ClassQmgr, Validate: s.warnOfLostClass, Concerns: changes("DEFCLXQ")},
		{Class: objdef.ClassQueue, Validate: s.warnOfLostClass, Concerns: changes("CLCHNAME")},
	}
}

// concerns reports whether a definition, which may be nil, can affect clusters.
func (s *Service) concerns(d *objdef.Def) bool {
	if d == nil {
		return false
	}
	switch d.Kind {
	case "NAMELIST", "CHANNEL(CLUSSDR)":
		return true
	case "QMGR":
		return len(s.view.Load().clusters) > 0 || s.view.Load().changes != s.changes.Load()
	case "TOPIC":
		return clustered(d) || len(s.view.Load().topicDefs) > 0 // a local topic overrides clustered ones
	}
	return clustered(d)
}

func clustered(d *objdef.Def) bool {
	return !objdef.Blank(d.Get("CLUSTER")) || !objdef.Blank(d.Get("CLUSNL"))
}

// clusterNames returns the cluster, or those in the namelist.
func (s *Service) clusterNames(cluster, namelist string) []string {
	if !objdef.Blank(cluster) {
		return []string{cluster}
	}
	if d := s.definition(objdef.ClassNamelist, namelist); d != nil {
		names := slices.DeleteFunc(objdef.Items(d.Get("NAMES")), objdef.Blank)
		slices.Sort(names)
		return slices.Compact(names)
	}
	return nil
}

func (s *Service) clustersOf(d *objdef.Def) []string {
	return s.clusterNames(d.Get("CLUSTER"), d.Get("CLUSNL"))
}

func (s *Service) repositoryFor() []string {
	d := s.qm.QmgrDef()
	return s.clusterNames(d.Get("REPOS"), d.Get("REPOSNL"))
}

func (s *Service) definition(class objdef.Class, name string) *objdef.Def {
	if o := s.qm.Lookup(class, name); o != nil {
		return o.Def()
	}
	return nil
}

// definitions lists the objects of some classes, except the templates for new objects.
func (s *Service) definitions(classes ...objdef.Class) (out []*objdef.Def) {
	for _, o := range s.qm.List("*", classes...) {
		if d := o.Def(); d != nil && d.Name != objdef.TemplateOf(d.Kind) {
			out = append(out, d)
		}
	}
	return out
}

// scan passes the current local definitions to the machines.
func (r *repository) scan() {
	r.scanned, r.reviewed, r.stale = r.s.now(), false, true
	if r.scanChannels(); len(r.machines) == 0 {
		return
	}
	records := r.scanRecords()
	for _, cluster := range r.clusters() {
		e := repos.Define{Full: slices.Contains(r.s.repositoryFor(), cluster), Records: records[cluster]}
		if cluster == r.s.opt.Auto.Name {
			e.Records = append(e.Records, r.applications...)
		}
		e.Records.Sort()
		e.Records = append(e.Records, handovers(r.machines[cluster], e.Records)...)
		e.Records.Sort()
		for _, m := range r.manual {
			if m.name != "" && slices.Contains(m.clusters, cluster) {
				e.Senders = append(e.Senders, m.name)
			}
		}
		r.step(cluster, e)
	}
}

func (r *repository) scanChannels() {
	r.manual = nil
	for _, d := range r.s.definitions(objdef.ClassChannel) {
		switch objdef.ChlType(d.Kind) {
		case "CLUSSDR":
			m := manualSender{d, d.Name, r.s.clustersOf(d)}
			if strings.Contains(d.Name, "+") {
				m.name = r.names[templateKey(d)]
			}
			r.manual = append(r.manual, m)
		case "CLUSRCVR":
			for _, cluster := range r.s.clustersOf(d) {
				if r.machines[cluster] == nil {
					r.addMachine(cluster, nil, repos.Local{})
				}
			}
		}
	}
}

// scanRecords returns the local records by cluster.
func (r *repository) scanRecords() map[string]repos.Records {
	records, encoded := map[string]repos.Records{}, make(map[*objdef.Def]string, len(r.encoded))
	for _, d := range r.s.definitions(objdef.ClassChannel, objdef.ClassQueue, objdef.ClassTopic) {
		prefix := recordPrefixes[string(d.Kind)]
		for _, cluster := range r.s.clustersOf(d) {
			if m := r.machines[cluster]; m != nil && prefix != "" {
				if encoded[d] = r.encoded[d]; encoded[d] == "" || prefix == repos.ReceiverKey {
					encoded[d] = r.s.encode(d, m.Own())
				}
				records[cluster] = append(records[cluster], repos.Record{Key: prefix + d.Name, Value: encoded[d]})
			}
		}
	}
	r.encoded = encoded
	return records
}

var recordPrefixes = map[string]string{"CHANNEL(CLUSRCVR)": repos.ReceiverKey, "TOPIC": repos.TopicKey,
	"QLOCAL": repos.QueueKey, "QALIAS": repos.QueueKey, "QREMOTE": repos.QueueKey}

// encode returns the value of an object's record. own is the set that it will replace.
func (s *Service) encode(d *objdef.Def, own *repos.Set) string {
	switch d.Kind {
	case "TOPIC":
		return s.encodeTopic(d, own)
	case "CHANNEL(CLUSRCVR)":
		values := channelRecord.encode(d)
		values.Set("version", s.qm.QmgrDef().Get("VERSION"))
		values.Set("pubsub", string(s.pubSubRole()))
		if conname := strings.TrimSpace(d.Get("CONNAME")); conname == "" || conname[0] == '(' {
			port := cmp.Or(conname, "(1414)")
			values.Set("CONNAME", strings.Join(s.opt.Hosts, port+",")+port)
		}
		return values.Encode()
	}
	values := queueRecord.encode(d)
	values.Set("CLUSQT", string(d.Kind))
	if d.Kind == "QREMOTE" && objdef.Blank(d.Get("RNAME")) {
		values.Set("CLUSQT", "QMGR")
	}
	return values.Encode()
}

// encodeTopic adds when, and in which version of the set, the topic was first advertised with its routing.
func (s *Service) encodeTopic(d *objdef.Def, own *repos.Set) string {
	values := topicRecord.encode(d)
	values.Set("since", strconv.FormatInt(s.now().UnixMilli(), 10))
	values.Set("version", strconv.FormatUint(own.Stamp.Version+1, 10))
	if record, ok := own.Records.Find(repos.TopicKey + d.Name); ok {
		if old := fields(record.Value); old.Get("CLROUTE") == values.Get("CLROUTE") && old.Get("TOPICSTR") == values.Get("TOPICSTR") {
			values["since"], values["version"] = old["since"], old["version"]
		}
	}
	return values.Encode()
}

// review logs definitions that cannot work as they are.
func (r *repository) review() {
	s := r.s
	if r.reviewed || s.now().Sub(r.scanned) < reviewDelay {
		return
	}
	r.reviewed = true
	var mistakes []string
	examples := map[string]string{} // by cluster: an object that names it
	for _, cluster := range s.repositoryFor() {
		examples[cluster] = "REPOS of the queue manager"
	}
	for _, d := range s.definitions(objdef.ClassQueue, objdef.ClassTopic, objdef.ClassChannel) {
		clusters := s.clustersOf(d)
		if len(clusters) == 0 && clustered(d) {
			mistakes = append(mistakes, fmt.Sprintf("namelist %s is used in CLUSNL, but is missing or empty", d.Get("CLUSNL")))
		}
		for _, cluster := range clusters {
			examples[cluster] = string(d.Kind) + " " + d.Name
		}
	}
	for cluster, example := range examples {
		if m := r.machines[cluster]; m == nil || len(m.Own().Receivers()) == 0 {
			mistakes = append(mistakes, fmt.Sprintf("%s names cluster %s, but no local cluster-receiver does; check the spelling or define a CLUSRCVR",
				example, cluster))
		} else if !m.Synced() && !r.hasManualSender(cluster) {
			s.warn("cluster %s has no cluster-sender to a full repository; check the spelling, define a CLUSSDR or set REPOS", cluster)
		}
	}
	slices.Sort(mistakes)
	mistakes = slices.Compact(mistakes)
	s.warnings.setMistakes(mistakes)
	for _, text := range mistakes {
		s.warn("%s", text)
	}
	if exit := s.qm.QmgrDef().Get("CLWLEXIT"); !objdef.Blank(exit) {
		s.warn("CLWLEXIT(%s) is not run; the built-in workload algorithm is used", exit)
	}
}

func (r *repository) hasManualSender(cluster string) bool {
	return slices.ContainsFunc(r.manual, func(m manualSender) bool { return slices.Contains(m.clusters, cluster) })
}
