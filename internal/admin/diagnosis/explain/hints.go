package explain

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// Hints about what a dry run does not decide: other names, clients and consumers.

// maxNamed is how many objects a hint names.
const maxNamed = 5

func (x *explanation) addHints(ctx context.Context, rc mqi.RC) {
	x.addClientLimits()
	x.addUnjoinedClusters()
	x.addLocalSubscriptions()
	if x.run.Topic != "" && x.ignoresClusteredTopics() {
		x.add(hint, "the queue manager has PSCLUS(DISABLED), so it exchanges no publications with its clusters, even on a clustered topic")
	}
	if x.run.Topic != "" {
		x.addNearMisses(ctx)
		x.addPropertyTypes()
	}
	switch discard.OfCode(int32(rc)) {
	case discard.QueueFull, discard.NoSpace:
		x.addWaitingMembers()
	case discard.NotAuthorized:
		x.addAuthorityHints()
	case discard.UnknownObject, discard.UnknownAliasTarget:
		if diagnosis.IsInCluster(x.m) && !strings.HasPrefix(x.req.Queue, "AMQ.") {
			x.add(hint, "no member of this queue manager's clusters advertises that name; if another member has the queue, run qmgrd top or explain there")
		}
	}
	if path := x.path(); rc == 0 && len(path) > 0 && path[0].Kind == "QALIAS" && path[0].Get("GET") == "DISABLED" {
		x.add(hint, "gets through QALIAS(%s) fail, because it has GET(DISABLED)", path[0].Name)
	}
}

// addWaitingMembers says whose messages fill the transmission queue that all members of a group share.
func (x *explanation) addWaitingMembers() {
	if !slices.ContainsFunc(x.path(), func(d *qmgr.Def) bool { return d.Name == xmitq.IGQQueue }) {
		return
	}
	if members := diagnosis.WaitingMembers(x.m); members != "" {
		x.add(hint, "on %s, %s", xmitq.IGQQueue, members)
	}
}

// addPropertyTypes names the strings that look like a number or a boolean, if a selector that rejects the message reads them.
func (x *explanation) addPropertyTypes() {
	read := map[string]bool{}
	separates := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '_' && r != '$' }
	for _, e := range x.Excluded {
		if e.Cause == discard.SelectorMismatch.String() {
			for word := range strings.FieldsFuncSeq(strings.TrimPrefix(e.Why, discard.SelectorMismatch.Text()), separates) {
				read[word] = true
			}
		}
	}
	for _, p := range x.req.Properties {
		if kind := apparentType(p.Value.Text); p.Value.Type == mqi.MQTYPE_STRING && kind != "" && read[p.Name] {
			x.add(hint, "property %s is a string, which a selector does not compare with a number or a boolean; for that type, give %[1]s:%s=%s",
				p.Name, kind, p.Value.Text)
		}
	}
}

func apparentType(text string) string {
	if _, err := strconv.ParseInt(text, 10, 64); err == nil {
		return "long"
	}
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		return "double"
	}
	if text == "true" || text == "false" {
		return "boolean"
	}
	return ""
}

// addUnjoinedClusters warns of a queue or topic whose CLUSTER this queue manager is not in, and of a queue that has none.
func (x *explanation) addUnjoinedClusters() {
	var what, cluster string
	if path := x.path(); x.run.Topic != "" {
		what, cluster = "the topic", strings.TrimSpace(x.m.Topics().Resolve(x.run.Topic, pubsub.CLUSTER))
	} else if len(path) > 0 && x.req.QMgr == "" && path[0].Name == x.req.Queue && path[0].Get("TYPE") != "QCLUSTER" && strings.TrimSpace(path[0].Get("CLUSNL")) == "" {
		what, cluster = path[0].Name, strings.TrimSpace(path[0].Get("CLUSTER"))
	}
	var joined []string
	if x.examiner.Clusters != nil {
		joined = x.examiner.Clusters.ReceiverClusters()
	}
	switch {
	case cluster != "" && !slices.Contains(joined, cluster):
		x.add(hint, "%s has CLUSTER(%s), but the cluster-receivers here are in %s, so no other member knows it", what, cluster,
			cmp.Or(strings.Join(joined, ", "), "no cluster"))
	case cluster == "" && what != "" && x.run.Topic == "" && joined != nil:
		x.add(hint, "%s has no CLUSTER, so other members of %s cannot put to it by its name alone", what, strings.Join(joined, ", "))
	}
}

// addLocalSubscriptions names what keeps publications of other queue managers from the subscriptions here.
func (x *explanation) addLocalSubscriptions() {
	if x.run.Topic == "" {
		return
	}
	if x.m.Topics().Resolve(x.run.Topic, pubsub.SUBSCOPE) == "QMGR" {
		x.add(hint, "no publication from another queue manager is delivered here, because the topic has %s", x.topicValues(pubsub.SUBSCOPE))
	}
	found := 0
	for _, s := range x.m.Topics().Match(nil, x.run.Topic) {
		if s.Scope == "QMGR" && s.Type != pubsub.SubProxy && found < maxNamed {
			x.add(hint, "subscription '%s' has SUBSCOPE(QMGR), so it asks no other queue manager for publications", cmp.Or(s.Name, fmt.Sprintf("%X", s.ID)))
			found++
		}
	}
}

// addClientLimits names the server-connection channels that do not take the message. A client refuses it without telling the queue manager.
func (x *explanation) addClientLimits() {
	var short []string
	for _, d := range x.m.Definitions("*", qmgr.ClassChannel) {
		limit := int(d.Int("MAXMSGL"))
		if d.Get("CHLTYPE") == "SVRCONN" && !strings.HasPrefix(d.Name, "SYSTEM.") && limit > 0 && limit < len(x.req.Body) && len(short) < maxNamed {
			short = append(short, fmt.Sprintf("%s has MAXMSGL(%d)", d.Name, limit))
		}
	}
	if reason := discard.TooBigForChannel; short != nil {
		x.add(hint, "a client would get reason 2218 or 2010: %s: %s; %s", reason.Text(), strings.Join(short, ", "), reason.Remedy())
	}
}

// addAuthorityHints gives the command that grants the authority, and the topics on which the user has it already.
func (x *explanation) addAuthorityHints() {
	need := x.run.Denied
	if need == nil || need.Auth == 0 {
		return
	}
	if need.Type == "TOPIC" {
		var allowed []string
		for _, d := range x.m.Definitions("*", qmgr.ClassTopic) {
			lacks, _ := x.m.Access().Missing(&x.req.User, &access.Need{Type: "TOPIC", Name: d.Name, Auth: need.Auth})
			if lacks == 0 {
				allowed = append(allowed, fmt.Sprintf("'%s' (TOPIC(%s))", d.Get("TOPICSTR"), d.Name))
			}
		}
		x.add(hint, "the nearest topic object at or above '%s' is %s", need.Topic, need.Name)
		if allowed != nil {
			x.add(hint, "the user may publish only at or below %s; the topic string is outside those, so check its case and slashes", diagnosis.Some(allowed))
		}
	}
	profile := fmt.Sprintf(" PROFILE('%s')", need.Name)
	if need.Type == "QMGR" {
		profile = ""
	}
	if need.Name != pubsub.BaseTopic { // that would open every topic
		x.add(hint, "to allow it: SET AUTHREC OBJTYPE(%s)%s PRINCIPAL(%s) AUTHADD(%s)",
			need.Type, profile, mqsc.QuoteString(x.req.User.User), need.Auth)
	}
}
