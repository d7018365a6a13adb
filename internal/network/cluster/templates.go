package cluster

import (
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// maxProbeDelay limits the wait between attempts to reach the partner of a +QMNAME+ sender.
const maxProbeDelay = time.Minute

func templateKey(d *objdef.Def) string { return d.Name + " " + d.Get("CONNAME") }

// nameSenders finds the real names of manual senders that have +QMNAME+ in theirs.
func (s *Service) nameSenders() {
	for delay := tickInterval; s.ctx.Err() == nil; {
		v, failed := s.view.Load(), false
		for _, m := range v.manual {
			if m.name == "" && slices.ContainsFunc(m.clusters, func(c string) bool { return v.clusters[c].joined }) {
				failed = !s.nameSender(m.def) || failed
			}
		}
		if failed {
			s.await(s.ctx, delay, func(next *view) bool { return next.changes != v.changes })
			delay = min(2*delay, maxProbeDelay)
			continue
		}
		delay = tickInterval
		select {
		case <-v.replaced:
		case <-s.ctx.Done():
		}
	}
}

func (s *Service) nameSender(d *objdef.Def) bool {
	p, err := s.opt.Channels.Probe(s.ctx, d.Name, d)
	if err == nil {
		err = s.update(func(r *repository) error {
			r.names[templateKey(d)] = p.Channel
			r.write(p.Channel, keyTemplate, templateKey(d))
			r.scan()
			return nil
		})
	}
	if err != nil {
		s.warn("cluster-sender %s cannot reach a full repository at %s: %v", d.Name, d.Get("CONNAME"), err)
	}
	return err == nil
}

// forgetNames makes nameSenders ask the partners in a cluster again.
func (r *repository) forgetNames(cluster string) {
	for _, m := range r.manual {
		if key := templateKey(m.def); r.names[key] != "" && slices.Contains(m.clusters, cluster) {
			delete(r.names, key)
			r.erase(keyTemplate, key)
			r.s.changes.Add(1)
		}
	}
}
