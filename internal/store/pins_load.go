package store

import (
	"sync"

	bolt "go.etcd.io/bbolt"
)

// loadPins counts the references. It must precede any change to the messages in the state file.
func (s *state) loadPins() error {
	loader := pinLoader{pins: &s.pins}
	err := s.view(func(tx *bolt.Tx) error {
		buckets := tx.Cursor()
		for name, _ := buckets.Seek([]byte{bucketRef}); len(name) > 0 && name[0] == bucketRef; name, _ = buckets.Next() {
			skipped := eachBodyRef(tx, QID(be.Uint32(name[1:])), allSeqs, loader.add)
			s.pins.incomplete = s.pins.incomplete || skipped
		}
		return nil
	})
	loader.startCounting()
	loader.running.Wait()
	return err
}

const pinBatchLen = 8192

// pinLoader counts one batch of references on another goroutine while its caller reads the next. The two take similar times.
type pinLoader struct {
	pins              *pins
	filling, counting []pinChange
	running           sync.WaitGroup
}

func (l *pinLoader) add(b pinnedBody) {
	l.filling = appendPinChanges(l.filling, b, true)
	if len(l.filling) >= pinBatchLen {
		l.startCounting()
	}
}

func (l *pinLoader) startCounting() {
	l.running.Wait()
	l.filling, l.counting = l.counting[:0], l.filling
	l.running.Go(func() { l.pins.apply(l.counting) })
}
