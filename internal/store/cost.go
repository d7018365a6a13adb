package store

import (
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/qmgrd/qmgrd/internal/store/space"
)

// What a unit of work costs on disk, and to which class of package space it belongs.

const (
	recordOverhead = 64       // the keys, checksums and body reference of a record in the state file
	queueOverhead  = filePage // a queue's last pages are partly empty
	intentOverhead = opHeaderLen + 2*valueMaxHead

	besideRemoves  = 512      // bytes that a removal may write along with it, such as a counter or the outcome of a unit of work
	replyAllowance = 1 << 10  // a consumer may add this much more than a message frees, for a report or a dead-letter header
	maxCommand     = 64 << 10 // bytes of a change to tables that counts as a command
)

// inStateFile bounds the space that records take in the state file, whose pages may be half empty.
func inStateFile(records, bytes int64) int64 { return 2 * (records*recordOverhead + bytes) }

func (o *op) bodyLen() int64 {
	if o.spilled != nil {
		return int64(o.spilled.Len())
	}
	return int64(len(o.b))
}

// recentBodies recognizes the copies of a publication, which are close together in a unit of work. It needs no map. A copy that it
// misses is only overestimated.
type recentBodies [4]bodyUse

type bodyUse struct {
	body    span
	spilled *Spilled
	copies  int64
}

// count returns how many intents have had the body of o, including o.
func (r *recentBodies) count(o *op) int64 {
	if o.bodyLen() < minShared {
		return 1
	}
	use := bodyUse{spilled: o.spilled}
	if o.spilled == nil {
		use.body = spanOf(o.b)
	}
	at := len(r) - 1
	for i := range r {
		if r[i].body == use.body && r[i].spilled == use.spilled {
			at, use = i, r[i]
		}
	}
	use.copies++
	copy(r[1:], r[:at])
	r[0] = use
	return use.copies
}

// costOf returns the cost of the persistent intents of t.
func (s *logStore) costOf(t *Tx) space.Cost {
	cost, mayPin := space.Cost{Log: frameSize(entryHeaderLen + txHeaderLen)}, s.mayPin()
	var bodies recentBodies
	var queue QID
	for i := range t.ops {
		o := &t.ops[i]
		if !o.persistent {
			continue
		}
		head, body, copies := int64(len(o.a)), o.bodyLen(), bodies.count(o)
		cost.Log += intentOverhead + head
		cost.Longest = max(cost.Longest, body)
		switch {
		case copies > 1:
		case body > int64(s.w.bodyMax()) && s.rep == nil:
			cost.Files += pageEnd(body)
		default:
			cost.Log += body + body/16 // the end of a segment may be too short for it
		}
		switch o.kind {
		case opPut:
			if mayPin && (body >= int64(s.delta.longBody) || worthSharing(body, copies)) {
				body = 0
			}
			if o.q != queue {
				queue = o.q
				cost.Checkpoint += queueOverhead
			}
			cost.Checkpoint += inStateFile(1, head+body)
		case opHead, opSet:
			cost.Checkpoint += inStateFile(1, head+body)
		}
	}
	return cost
}

// addsNothing reports that a unit of work frees space, and writes next to nothing but its own frame to the log.
func addsNothing(t *Tx) bool {
	frees, adds := false, 0
	for i := range t.ops {
		switch o := &t.ops[i]; o.kind {
		case opRemove, opDropQueue, opUnset:
			frees = true
		case opSet:
			frees = frees || o.shrinks
			adds += len(o.a) + len(o.b)
		default:
			if o.persistent {
				return false
			}
		}
	}
	return frees && adds <= besideRemoves
}

// removesOnly is addsNothing for a unit of work that writes no nonpersistent message either.
func removesOnly(t *Tx) bool {
	return addsNothing(t) && !slices.ContainsFunc(t.ops, func(o op) bool { return o.kind == opPut || o.kind == opHead })
}

// classOf looks up what t removes, so it is called only when the disk has no space for a producer.
func (s *logStore) classOf(t *Tx) space.Class {
	var bodies recentBodies
	var added int64
	isCommand := true
	for i := range t.ops {
		switch o := &t.ops[i]; {
		case o.table == tableSaved:
			return space.Stop
		case o.kind == opUnset && o.table == TableIndoubt: // the outcome of a prepared unit of work
			return space.Command
		case o.kind == opPut || o.kind == opSet:
			isCommand = isCommand && o.kind == opSet && o.table != TableRetained
			added += int64(len(o.a))
			if bodies.count(o) == 1 {
				added += o.bodyLen()
			}
		}
	}
	if isCommand && added <= maxCommand {
		return space.Command
	}
	for _, ops := range [][]op{t.ops, t.atCommit} {
		for i := range ops {
			added -= s.freedBy(&ops[i])
			if added < 0 {
				return space.Consumer
			}
		}
	}
	return space.Producer
}

// freedBy returns how many bytes an intent entitles its unit of work to add.
func (s *logStore) freedBy(o *op) int64 {
	switch {
	case o.kind == opUnset:
		if e, ok := s.delta.table(o.table, o.a); ok {
			return int64(e.val.n)
		}
		value, _ := s.state.get(o.table, o.a) // empty if it is absent or unreadable
		return int64(len(value))
	case o.kind != opRemove:
		return 0
	case !o.persistent: // one in memory counts too: those behind it may be on disk
		return s.vol.messageSize(o.q, o.s) + replyAllowance
	}
	if where, e, _ := s.delta.find(o.q, o.s); where != inState {
		return e.head.fullLen() + int64(e.body.n) + replyAllowance
	}
	return s.state.messageSize(o.q, o.s) + replyAllowance
}

// messageSize is 0 if the message is absent or unreadable.
func (s *state) messageSize(q QID, seq Seq) (size int64) {
	_ = s.view(func(tx *bolt.Tx) error {
		if h, err := s.fullHead(tx, queueBucket(bucketHead, q), seqKey(seq), headRecord(tx, messageKey{q, seq})); err == nil {
			size = recordHeader + bodyLenSize + int64(len(h.head)) + int64(h.bodyLen)
		}
		return nil
	})
	return size
}
