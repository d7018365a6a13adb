package route

import "slices"

// Reports are the traces that queue managers have sent back, by the MsgId of their trace message in hexadecimal.
type Reports map[string][]Trace

// Extend returns a route with all that has been reported about it and about its copies. complete says that no report is
// outstanding.
func (r Reports) Extend(id string, hops []Hop) (extended []Hop, complete bool) {
	return r.extend(id, hops, map[string]bool{})
}

func (r Reports) extend(id string, hops []Hop, used map[string]bool) ([]Hop, bool) {
	hops = slices.Clone(hops)
	if !used[id] { // a faulty report could repeat an identifier
		used[id] = true
		for _, report := range r[id] {
			if len(report.Hops) > len(hops) {
				hops = append(hops, report.Hops[len(hops):]...)
			}
			hops[len(report.Hops)-1] = report.Last() // only its own report has the queue that a put chose
		}
	}
	if len(hops) == 0 {
		return hops, true
	}
	last := &hops[len(hops)-1]
	complete := !last.Forwarded
	last.Copies = slices.Clone(last.Copies)
	for i, c := range last.Copies {
		extended, done := r.extend(c.ID, c.Hops, used)
		last.Copies[i].Hops, complete = extended, complete && done
	}
	return hops, complete
}
