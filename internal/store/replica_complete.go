package store

import (
	"bytes"

	bolt "go.etcd.io/bbolt"
)

// A replicated store records in each commit of its state file whether a checkpoint is unfinished. If none is, a start can make the next
// one, and so supply a copy to another instance, without waiting for a leader. The record names its transaction, because earlier
// releases leave it unchanged.

const completeKey = "complete"

func completeRecord(tx *bolt.Tx) []byte {
	return sealRecord([]byte(bucketLog), []byte(completeKey), le.AppendUint64(nil, uint64(tx.ID())))
}

func (s *state) loadComplete() error {
	return s.view(func(tx *bolt.Tx) error {
		s.complete.Store(bytes.Equal(storedRecord(tx, []byte(bucketLog), []byte(completeKey)), completeRecord(tx)))
		return nil
	})
}

func (s *state) storeComplete(tx *bolt.Tx) error {
	switch b := tx.Bucket([]byte(bucketLog)); {
	case b == nil:
		return nil
	case s.complete.Load():
		return b.Put([]byte(completeKey), completeRecord(tx))
	default:
		return b.Delete([]byte(completeKey))
	}
}
