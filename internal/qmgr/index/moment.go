package index

import "sync/atomic"

// A Moment orders the arrivals on all queues of the process against a reader's count. Unlike the time, it never steps back.
type Moment uint64

var present atomic.Uint64 // only NewMoment writes it, so puts do not contend for it

// NewMoment returns a moment after every arrival so far.
func NewMoment() Moment { return Moment(present.Add(1)) }

// ArrivedSince reports whether a message has been added, or a get backed out, since a moment.
func (x *Index) ArrivedSince(m Moment) bool { return x.lastArrival >= m }

func (x *Index) noteArrival() { x.lastArrival = Moment(present.Load()) }
