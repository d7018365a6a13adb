package recovery

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// A forced takeover lists the messages that are present, so that the other group can later tell which ones only it has.

const (
	listedLen   = 4 + 8 + 8 + 24 + 1
	listPartLen = 4096 * listedLen
)

// Listed identifies a message. Numbers are reused and applications may repeat a MsgId, so it includes the time of the put.
type Listed struct {
	Queue    store.QID
	Number   store.Seq
	PutNanos int64
	MsgID    mqi.ID
}

// Place is where a message is stored.
type Place struct {
	Queue  store.QID
	Number store.Seq
}

// Place returns the message's queue and number.
func (m Listed) Place() Place { return Place{m.Queue, m.Number} }

// Identify returns a stored message's entry in a list.
func Identify(m store.Live) (Listed, error) {
	var h msghead.Head
	err := h.Decode(m.Head, false, nil)
	return Listed{m.Q, m.S, h.PutNanos, h.MD.MsgID}, err
}

// List is what a group had at its forced takeover.
type List struct {
	Messages map[Listed]bool
	InDoubt  map[Listed]bool // the puts of prepared branches, which may have been rolled back since
	Entries  map[mqi.ID]bool // the digests of EachEntry, and of the channels' records

	CorrelIDs map[Place]mqi.ID // of messages with a transmission header
	Held      map[Place]string // the channels that had messages in doubt
}

// The last byte of a record in the list. A reader skips the kinds that it does not know.
const (
	kindMessage = iota
	kindInDoubt
	kindEntry
	kindCorrelID
	kindHeld
)

func (m Listed) appendTo(list []byte, kind byte) []byte {
	list = be.AppendUint64(be.AppendUint64(be.AppendUint32(list, uint32(m.Queue)), uint64(m.Number)), uint64(m.PutNanos))
	return append(append(list, m.MsgID[:]...), kind)
}

// ParseList reads Divergence.List.
func ParseList(data []byte) (List, error) {
	if len(data)%listedLen != 0 {
		return List{}, errors.New("the list of messages is truncated")
	}
	list := List{map[Listed]bool{}, map[Listed]bool{}, map[mqi.ID]bool{}, map[Place]mqi.ID{}, map[Place]string{}}
	for b := range slices.Chunk(data, listedLen) {
		m := Listed{store.QID(be.Uint32(b)), store.Seq(be.Uint64(b[4:])), int64(be.Uint64(b[12:])), mqi.ID(b[20:])}
		switch b[listedLen-1] {
		case kindMessage:
			list.Messages[m] = true
		case kindInDoubt:
			list.InDoubt[m] = true
		case kindEntry:
			list.Entries[m.MsgID] = true
		case kindCorrelID:
			list.CorrelIDs[m.Place()] = m.MsgID
		case kindHeld:
			list.Held[m.Place()] = string(bytes.TrimRight(m.MsgID[:], "\x00"))
		}
	}
	return list, nil
}

// Digest stands for a table's entry in a list.
func Digest(table store.Table, key, value []byte) mqi.ID {
	sum := sha256.Sum256(slices.Concat(numberedKey(byte(table), uint64(len(key))), key, value))
	return mqi.ID(sum[:])
}

// EachEntry passes on a digest of each definition, subscription, authority record and retained publication.
func EachEntry(s store.Store, fn func(table store.Table, key []byte, digest mqi.ID)) error {
	for _, table := range []store.Table{store.TableObjects, store.TableSubs, store.TableAuthority, store.TableRetained} {
		err := s.Range(table, nil, nil, func(key, value []byte) error {
			fn(table, key, Digest(table, key, value))
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (l *Link) clearList(tx *store.Tx) error {
	return eachWithPrefix(l.lead.Store, listPrefix, func(key, _ []byte) error {
		tx.Unset(store.TableRecovery, slices.Clone(key))
		return nil
	})
}

// listMessages replaces the stored list. A full disk does not prevent the takeover.
func (l *Link) listMessages() (stored bool, err error) {
	inDoubt := map[Listed]byte{}
	err = qmgr.EachPreparedPut(l.lead.Store, func(q store.QID, s store.Seq) { inDoubt[Listed{Queue: q, Number: s}] = kindInDoubt })
	if err != nil {
		return false, err
	}
	var list []byte
	var previous msghead.Head // saves the allocation of equal texts
	add := func(m store.Live) error {
		var h msghead.Head
		if h.Decode(m.Head, true, &previous) != nil { // an unlisted message is exported
			return nil
		}
		previous = h
		list = Listed{m.Q, m.S, h.PutNanos, h.MD.MsgID}.appendTo(list, inDoubt[Listed{Queue: m.Q, Number: m.S}])
		if h.MD.Format == mqi.MQFMT_XMIT_Q_HEADER {
			list = Listed{Queue: m.Q, Number: m.S, MsgID: h.MD.CorrelID}.appendTo(list, kindCorrelID)
		}
		return nil
	}
	addEntry := func(_ store.Table, _ []byte, digest mqi.ID) { list = Listed{MsgID: digest}.appendTo(list, kindEntry) }
	addChannel := func(key, value []byte) error {
		addEntry(store.TableChannels, key, Digest(store.TableChannels, key, value))
		return nil
	}
	addHeld := func(channel string, q store.QID, s store.Seq) {
		held := Listed{Queue: q, Number: s}
		copy(held.MsgID[:], channel) // a channel's name has at most 20 characters
		list = held.appendTo(list, kindHeld)
	}
	tx := &store.Tx{}
	if err := errors.Join(l.lead.Store.Live(add), l.lead.Log.EachSaved(add), EachEntry(l.lead.Store, addEntry),
		l.lead.Store.Range(store.TableChannels, nil, nil, addChannel), qmgr.EachHeldGet(l.lead.Store, addHeld), l.clearList(tx)); err != nil {
		return false, err
	}
	for at := 0; at < len(list); at += listPartLen {
		tx.Set(store.TableRecovery, numberedKey(listPrefix, uint64(at/listPartLen)), list[at:min(at+listPartLen, len(list))])
	}
	if err = l.lead.Store.Commit(l.ctx, tx); errors.Is(err, store.ErrFull) {
		l.cfg.Log.Warn().Err(err).Msg("the messages cannot be listed, so a rejoin of the other group will export all of its own")
		return false, nil
	}
	return err == nil, err
}

func (l *Link) sendList(c *connection) error {
	if !l.record.Load().Listed {
		return nil
	}
	return eachWithPrefix(l.lead.Store, listPrefix, func(_, part []byte) error { return c.send(frame{framePart, slices.Clone(part)}) })
}

// describeCommonData sets Common or CommonBefore.
func (l *Link) describeCommonData(d *Divergence) error {
	era, forced, found := l.stored.Departure(l.heard)
	if !found {
		return nil
	}
	if !forced || era.Forced != l.stored.Last().Forced || !l.stored.Listed { // a later forced takeover has replaced the list
		if len(d.List) == 0 || !l.heard.WasForcedAt(era.From) { // otherwise the list is exact, and put times depend on the clock
			d.CommonBefore = era.Began
		}
		return nil
	}
	d.HasCommon = true
	return eachWithPrefix(l.lead.Store, listPrefix, func(_, part []byte) error {
		d.Common = append(d.Common, part...)
		return nil
	})
}
