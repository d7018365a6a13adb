package cluster

import (
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// fallbackFor returns a sender's attributes with the addresses and TLS settings of its manual definition, or "" if they
// are those that the partner advertised. They are the way back into a cluster that changed while its channels were down.
func (r *repository) fallbackFor(v *view, name string, p partner) string {
	i := slices.IndexFunc(r.manual, func(m manualSender) bool { return m.name == name })
	if i < 0 || p.QMgr == "" {
		return ""
	}
	manual, values := r.manual[i].def, fields(p.Attrs)
	keywords := []string{"CONNAME", "LOCLADDR"}
	// A definition that merely predates TLS must not let whoever disturbs the network switch TLS off.
	if r.supersedes(v, manual, p) {
		keywords = append(keywords, "SSLCIPH", "SSLPEER")
	}
	for _, keyword := range keywords {
		if value := manual.Get(keyword); value != values.Get(keyword) {
			values.Set(keyword, value)
		}
	}
	for _, auto := range r.s.opt.Auto.Repositories {
		if r.s.opt.Auto.Uniform && auto.Name == p.QMgr && auto.ConnName != values.Get("CONNAME") {
			values.Set("CONNAME", auto.ConnName+","+values.Get("CONNAME"))
		}
	}
	if encoded := values.Encode(); encoded != p.Attrs {
		return encoded
	}
	return ""
}

// supersedes reports whether the administrator has altered a manual sender, or run REFRESH CLUSTER REPOS(YES), since the
// partner's definitions last arrived.
func (r *repository) supersedes(v *view, manual *objdef.Def, p partner) bool {
	altered, _ := time.ParseInLocation("2006-01-02 15.04.05", manual.Get("ALTDATE")+" "+manual.Get("ALTTIME"), r.s.now().Location())
	return slices.ContainsFunc(v.named(p.QMgr), func(m *member) bool {
		return m.cluster == p.Cluster && max(altered.Unix(), r.refreshed[m.cluster]) >= m.Received
	})
}

// callRepositories ends the retry wait of the manual senders of some clusters.
func (s *Service) callRepositories(clusters []string) {
	v := s.view.Load()
	for _, m := range v.manual {
		if v.senders[m.name] != nil && slices.ContainsFunc(m.clusters, func(c string) bool { return slices.Contains(clusters, c) }) {
			s.opt.Channels.StartSender(m.name)
		}
	}
}
