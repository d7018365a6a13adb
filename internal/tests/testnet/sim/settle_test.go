package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/dlq"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

const (
	// quietTime is how long a network must have nothing to do before it counts as settled.
	quietTime = 5 * time.Second
	// settleLimit is longer than the slowest retry and the slowest reminder together.
	settleLimit = 3 * time.Hour
)

// settle waits for all repairs, retries the dead letters, and waits until no message is in transit. That ends the period.
func (w *world) settle() {
	w.pending.Wait()
	for began := time.Now(); !w.endPeriodIfSettled(); time.Sleep(quietTime + time.Since(began)/2) {
		for _, n := range w.nodes {
			n.retryDeadLetters()
		}
		if time.Since(began) > settleLimit/3 {
			w.intervene()
		}
		if time.Since(began) > settleLimit {
			for _, n := range w.nodes {
				if problem := n.unsettled(); problem != "" {
					w.violate(stuck, n, nil, "%s", problem)
				}
			}
			return
		}
	}
}

func (w *world) endPeriodIfSettled() bool {
	busy := func(n *node) bool { return n.unsettled() != "" }
	if w.net.HalfOpen() || slices.ContainsFunc(w.nodes, busy) {
		return false
	}
	time.Sleep(quietTime)
	if slices.ContainsFunc(w.nodes, busy) {
		return false
	}
	w.checkRetainedOrder()
	w.checkRetainedAgreement()
	w.trace("the network has settled")
	w.locked(func() {
		w.period++
		for _, n := range w.nodes {
			n.proxyUp, n.proxyDown = n.joined, n.joined
		}
	})
	return true
}

func holdsState(queue string) bool {
	return slices.ContainsFunc([]string{"HIERARCHY.STATE", ".EVENT", "RETAINED.PUB", "DURABLE.SUBSCRIBER"}, func(part string) bool {
		return strings.Contains(queue, part)
	})
}

// unsettled describes something that should not last, or is blank.
func (n *node) unsettled() string {
	for _, q := range n.display("QLOCAL(*) WHERE(CURDEPTH GT 0)") {
		if !holdsState(q["QUEUE"]) && !strings.HasPrefix(q["QUEUE"], bystanderPrefix) {
			return fmt.Sprintf("%s messages wait on %s", q["CURDEPTH"], q["QUEUE"])
		}
	}
	for _, c := range n.display("CHSTATUS(*)") {
		if c["STATUS"] != "RUNNING" && c["STATUS"] != "INACTIVE" && !strings.HasPrefix(c["CHANNEL"], bystanderPrefix) {
			return fmt.Sprintf("channel %s is %s", c["CHANNEL"], c["STATUS"])
		}
	}
	if channels := n.channelsInDoubt(); len(channels) > 0 {
		return fmt.Sprintf("channel %s is in doubt", channels[0]["CHANNEL"])
	}
	for _, r := range n.display("PUBSUB") {
		if r["STATUS"] != "ACTIVE" {
			return fmt.Sprintf("the relation with %s is %s", r["QMNAME"], r["STATUS"])
		}
	}
	if n.member && !n.outside {
		var known, members []string
		for _, m := range n.display("CLUSQMGR(*) CONNAME") {
			known = append(known, m["CLUSQMGR"]+" at "+m["CONNAME"])
		}
		for _, m := range n.w.nodesWhere(func(o *node) bool { return o.member && !o.outside }) {
			members = append(members, m.name+" at "+m.connName())
		}
		slices.Sort(known)
		if !slices.Equal(known, members) {
			return fmt.Sprint("it knows the members ", known)
		}
	}
	return ""
}

// channelsInDoubt reads the saved status, because a deleted cluster-sender has no current one.
func (n *node) channelsInDoubt() []row {
	return n.display("CHSTATUS(*) SAVED ALL WHERE(INDOUBT EQ YES)")
}

// intervene does what the manual leaves to an operator.
func (w *world) intervene() {
	for _, n := range w.nodes {
		if n.display("QMGR DEADQ")[0]["DEADQ"] != deadLetterQueue { // a message that has used up its retries waits for this
			n.insist("ALTER QMGR DEADQ(" + deadLetterQueue + ")")
		}
		for _, status := range n.channelsInDoubt() {
			n.resolve(status)
		}
	}
}

// resolve compares the saved status at both ends of a channel, if it stays in doubt.
func (n *node) resolve(status row) {
	name, action := status["CHANNEL"], "BACKOUT"
	time.Sleep(time.Minute)
	if !slices.ContainsFunc(n.channelsInDoubt(), func(now row) bool { return now["CURLUWID"] == status["CURLUWID"] }) {
		return
	}
	n.w.violate(inDoubt, n, nil, "channel %s", name)
	for _, o := range n.others() {
		if slices.ContainsFunc(o.display("CHSTATUS(%s) SAVED ALL", name), func(r row) bool { return r["LSTLUWID"] == status["CURLUWID"] }) {
			action = "COMMIT"
		}
	}
	commands := []string{"STOP CHANNEL(%s)", "RESOLVE CHANNEL(%s) ACTION(" + action + ")", "RESET CHANNEL(%s)", "START CHANNEL(%s)"}
	for _, command := range commands {
		_ = n.try(fmt.Sprintf(command, name)) // a deleted cluster-sender only accepts RESOLVE
		time.Sleep(time.Second)
	}
}

// retryDeadLetters tries each dead letter once, as runmqdlq does for ACTION(RETRY).
func (n *node) retryDeadLetters() {
	p := n.process.Load()
	p.connect(func(c *qmgr.Conn) {
		depth := p.manager.Lookup(qmgr.ClassQueue, deadLetterQueue).Queue.Use().Depth
		options := int32(mqi.MQOO_INPUT_EXCLUSIVE | mqi.MQOO_BROWSE | mqi.MQOO_SAVE_ALL_CONTEXT)
		h, err := c.Open(background, mover.Destination{Queue: deadLetterQueue}.Descriptor(), options)
		if err != nil || depth == 0 {
			return
		}
		n.w.tell("%s: runmqdlq retries %d dead letters", n, depth)
		for range depth {
			letter, err := mover.Get(background, c, h, mover.Request{Options: mqi.MQGMO_BROWSE_NEXT})
			if err != nil || p.crashed.Load() {
				return
			}
			if n.w.checkDeadLetter(n, letter) {
				err = dlq.Retry(background, c, h)
				n.w.reach(deadLetterRetried, err == nil)
			} else {
				_, err = mover.Get(background, c, h, mover.Request{Options: mqi.MQGMO_MSG_UNDER_CURSOR})
			}
			if err != nil {
				n.w.trace("%s: the retry failed: %v (backout: %v)", n, err, c.Backout(background))
			}
		}
	})
}
