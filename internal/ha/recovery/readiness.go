package recovery

import (
	"fmt"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/ha/standby/readiness"
)

// repairWait lets a group of three repair damage by itself. It is also the first pause between two requests for a new copy.
const repairWait = time.Minute

// readiness is that of the leader, which would start the queue manager.
func (l *Link) readiness() readiness.Report {
	r := l.node.Readiness()
	damaged, _ := l.lead.Log.DamageCounts()
	if l.lead.Log.HasStructuralDamage() {
		r.Faults = append(slices.Clip(r.Faults), "its data is damaged beyond message bodies; a group of three rebuilds the instance, and a group of one must be re-created")
	} else if damaged > 0 {
		r.Faults = append(slices.Clip(r.Faults), fmt.Sprintf("its data is damaged (records: %d), and it asks for a new copy", damaged))
	}
	return r
}

// RemoteServing returns what the other group's queue manager last reported to this leader, or nil if this group is the source.
func (l *Link) RemoteServing() *readiness.Serving {
	c := l.conn.Load()
	if c == nil || l.record.Load().IsSource() {
		return nil
	}
	if serving := c.latest.Load().Readiness.Serving; serving != nil {
		return serving.Shortened() // it is passed on in smaller frames
	}
	return nil
}

// repair schedules the requests of a damaged copy.
type repair struct {
	due   time.Time // zero while there is no damage
	pause time.Duration
}

// reviewDamage ends the stream of a copy with damaged bodies, so that it asks for a new copy.
func (l *Link) reviewDamage() error {
	damaged, _ := l.lead.Log.DamageCounts()
	now := l.clk.Now()
	if damaged == 0 || l.lead.Log.HasStructuralDamage() {
		l.repair = repair{}
		return nil
	}
	if l.repair.due.IsZero() {
		l.repair = repair{due: now, pause: repairWait}
		if len(l.node.Status().Instances) > 1 {
			l.repair.due = now.Add(repairWait)
		}
	}
	if l.follower == nil || now.Before(l.repair.due) || !l.heard.IsSource() {
		return nil
	}
	l.repair = repair{due: now.Add(l.repair.pause), pause: min(2*l.repair.pause, 24*time.Hour)}
	l.copyUpTo = l.largestCopy()
	return fmt.Errorf("group %s has damaged data, and takes a new copy if one fits beside it", l.cfg.Name)
}
