package owed

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/store"
)

// The order of a search differs after a restart, so no position in it can be stored. Instead, each page is committed with the numbers of
// its persistent values. A restart discards the copies of the others, so those are sent again.

const sentInfix = "/sent/"

// sent is the stored progress of one debt.
type sent struct {
	pages   uint64            // the number of the next entry
	earlier map[uint64]uint64 // a bitmap of the numbers that earlier runs have sent, in words of 64
}

func (s *sent) has(ref pubsub.RetainedRef) bool {
	number := retain.Number(ref)
	return retain.Persistent(ref) && s.earlier[number/64]&(1<<(number%64)) != 0
}

func (d *Debt) sentPrefix() string { return fmt.Sprintf("%s%s%X/", d.record.key(), sentInfix, d.place) }

func (d *Debt) sentKey(page uint64) []byte { return fmt.Appendf(nil, "%s%X", d.sentPrefix(), page) }

// storeSent adds the entry for a page to a transaction. It sorts the numbers.
func (d *Debt) storeSent(tx *store.Tx, numbers []uint64) {
	slices.Sort(numbers)
	var value []byte
	var last uint64
	for _, number := range numbers {
		value, last = binary.AppendUvarint(value, number-last), number
	}
	tx.Set(store.TableMeta, d.sentKey(d.sent.pages), value)
	d.sent.pages++
}

// deleteSent adds the deletion of all entries to a transaction.
func (d *Debt) deleteSent(tx *store.Tx) {
	for page := range d.sent.pages {
		tx.Unset(store.TableMeta, d.sentKey(page))
	}
}

// loadSent adds an entry to the progress of its debt, which is kept under the debt's sentPrefix.
func loadSent(all map[string]sent, key string, value []byte) error {
	prefix := key[:strings.LastIndexByte(key, '/')+1]
	page, err := strconv.ParseUint(key[len(prefix):], 16, 32)
	if err != nil {
		return errDamaged
	}
	s := all[prefix]
	if s.earlier == nil {
		s.earlier = map[uint64]uint64{}
	}
	in, number := &reader{rest: value}, uint64(0)
	for len(in.rest) > 0 {
		number += in.number()
		s.earlier[number/64] |= 1 << (number % 64)
	}
	s.pages = max(s.pages, page+1)
	all[prefix] = s
	return in.err
}
