package index

// These limits bound the work of one call, and so the time for which the caller holds the queue's lock.
const (
	ExpireBatch = 256  // expired messages claimed
	ScanBatch   = 4096 // entries that ScanExpired examines
)

// Expired is an expired message that has been claimed for the caller to discard.
type Expired struct {
	Ref
	Logged, Report bool
}

// expiryScan is the progress of ScanExpired.
type expiryScan struct {
	soonest  int64  // the earliest expiry among the messages passed or added since the scan began
	slot     uint32 // the last entry examined, or 0 at the start of a list; unlink moves it back
	priority int8
	active   bool
}

// NextExpiry returns a time before which no message expires, or 0 if none expires.
func (x *Index) NextExpiry() int64 { return x.soonest }

// ExpiryDue reports whether a message may have expired by now.
func (x *Index) ExpiryDue(now int64) bool { return x.soonest != 0 && x.soonest <= now }

// ScanExpired claims the next batch of expired messages. fresh starts a scan, and more says that it is unfinished.
func (x *Index) ScanExpired(now int64, fresh bool) (expired []Expired, more bool) {
	if fresh {
		if !x.ExpiryDue(now) {
			return nil, false
		}
		x.scan = expiryScan{active: true, priority: Priorities - 1}
	}
	for n := 0; x.scan.priority >= 0; {
		s := x.lists[x.scan.priority].head
		if x.scan.slot != 0 {
			s = x.slab.at(x.scan.slot).next
		}
		for ; s != 0; s = x.slab.at(s).next {
			if n >= ScanBatch || len(expired) >= ExpireBatch {
				return expired, true
			}
			n++
			x.scan.slot = s
			switch e := x.slab.at(s); {
			case e.Expire == 0:
			case e.Expire <= now && e.flags&(hidden|fLocked) == 0:
				x.claimExpired(s, &expired)
			default:
				x.scan.soonest = sooner(x.scan.soonest, e.Expire)
			}
		}
		x.scan.priority--
		x.scan.slot = 0
	}
	x.scan.active, x.soonest = false, x.scan.soonest
	return expired, false
}

func (x *Index) claimExpired(slot uint32, list *[]Expired) {
	x.Claim(slot)
	e := x.slab.at(slot)
	*list = append(*list, Expired{Ref{slot, e.Seq}, e.Logged(), e.WantsReport()})
}

// sooner returns the earlier of two times, where 0 means never.
func sooner(a, b int64) int64 {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}
