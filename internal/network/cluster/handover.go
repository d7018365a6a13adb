package cluster

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/network/cluster/repos"
)

// When a topic moves, a member can learn of the deletion before it learns of the new definition, and would then publish
// only locally. So the former owner advertises a handover record, which stands in for its successors' definitions at
// members that do not have them yet.

// handovers returns a record for each topic that this member no longer defines, as long as others do.
func handovers(m *repos.Machine, defined repos.Records) (out repos.Records) {
	for _, prefix := range []string{repos.TopicKey, repos.HandoverKey} {
		for _, old := range m.Own().Records.WithPrefix(prefix) {
			name := strings.TrimPrefix(old.Key, prefix)
			if _, still := defined.Find(repos.TopicKey + name); still {
				continue
			}
			if value := successors(m, fields(old.Value).Get("TOPICSTR")); value != "" {
				out = append(out, repos.Record{Key: repos.HandoverKey + name, Value: value})
			}
		}
	}
	return out
}

// successors returns another member's record of a topic string with a list of all who define it, or "".
func successors(m *repos.Machine, topic string) string {
	var value, list string
	for _, set := range m.Sets() {
		if set == m.Own() || !m.Active(set) {
			continue
		}
		for _, record := range slices.Concat(set.Records.WithPrefix(repos.TopicKey), set.Records.WithPrefix(repos.HandoverKey)) {
			f := fields(record.Value)
			if f.Get("TOPICSTR") != topic || f.Has("next") && !awaited(m, record) {
				continue
			}
			if value = record.Value; !f.Has("next") {
				list += "&next=" + url.QueryEscape(fmt.Sprint(set.QMID, " ", f.Get("version")))
			}
		}
	}
	return value + list
}

// awaited reports whether a handover record names a definition that has not arrived.
func awaited(m *repos.Machine, record repos.Record) bool {
	return slices.ContainsFunc(fields(record.Value)["next"], func(next string) bool {
		qmid, version, _ := strings.Cut(next, " ")
		return m.Lacks(qmid, uint64(number(version)))
	})
}

// standIns returns the handover records that are in effect, as topic definitions.
func (r *repository) standIns(v *view) (out []topicDef) {
	for _, m := range v.members {
		for _, record := range m.Records.WithPrefix(repos.HandoverKey) {
			if awaited(r.machines[m.cluster], record) {
				record.Key = repos.TopicKey + strings.TrimPrefix(record.Key, repos.HandoverKey)
				out = append(out, decodeTopic(m, record))
			}
		}
	}
	return out
}
