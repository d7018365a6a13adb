package store

import (
	"errors"
	"fmt"

	bolt "go.etcd.io/bbolt"
)

// SetCheckpointBatch makes checkpoints use many small transactions; it returns the function that undoes it.
func SetCheckpointBatch(n int) func() {
	old := ckptBytes
	ckptBytes = n
	return func() { ckptBytes = old }
}

// SetMinReserve makes the reserve small; it returns the function that undoes it.
func SetMinReserve(n int64) func() {
	old := minReserve
	minReserve = n
	return func() { minReserve = old }
}

// SetFirstAllocation makes short segments grow in steps; it returns the function that undoes it.
func SetFirstAllocation(n int64) func() {
	old := firstAllocation
	firstAllocation = n
	return func() { firstAllocation = old }
}

// SetSmallFiles makes short bodies chunked and small state files worth compacting; it returns the function that undoes it.
func SetSmallFiles() func() {
	from, size, least := chunkFrom, chunkSize, compactMin
	chunkFrom, chunkSize, compactMin = 8<<10, 4<<10, 1
	return func() { chunkFrom, chunkSize, compactMin = from, size, least }
}

// Reclaim compacts the state file as the background goroutine does.
func Reclaim(s Store) error { return s.(*logStore).reclaim() }

// PinnedFiles counts the segments and big files that the state file refers to.
func PinnedFiles(s Store) int { return len(s.(*logStore).state.pins.ids()) }

// OpenPinnedFiles counts the pinned files that gets have left open.
func OpenPinnedFiles(s Store) int { return len(s.(*logStore).state.openPinned.files) }

// Receive accepts only an intact export.
var Receive = Terms{}.Receive

// WhileReading calls fn within a read transaction of the state file.
func WhileReading(s Store, fn func()) error {
	return s.(*logStore).state.view(func(*bolt.Tx) error { fn(); return nil })
}

// BodyRecords counts a queue's bodies and chunks in the state file.
func BodyRecords(s Store, q QID) (n int) {
	_ = s.(*logStore).state.view(func(tx *bolt.Tx) error {
		if b := tx.Bucket(queueBucket(bucketBody, q)); b != nil {
			n = b.Stats().KeyN
		}
		return nil
	})
	return n
}

// ReadStateFile reads each message that has a header in the state file, even if the log has removed it.
func ReadStateFile(s Store, q QID, last Seq) error {
	state := s.(*logStore).state
	for seq := Seq(1); seq <= last; seq++ {
		if _, err := state.read(q, seq, nil); err != nil && !errors.Is(err, ErrNotFound) {
			return err
		}
	}
	return nil
}

// CountBases counts the shared headers, and verifies the number of users of each.
func CountBases(s Store) (n int, err error) {
	err = s.(*logStore).state.view(func(tx *bolt.Tx) error {
		missing := map[string]int{}
		err := tx.ForEach(func(name []byte, b *bolt.Bucket) error {
			return b.ForEach(func(key, rec []byte) error {
				if string(name) == bucketShared {
					users, _, _ := openBase(key, rec)
					missing[string(key)] += int(users)
					n++
				} else if h, _ := openHead("", name, key, rec); name[0] == bucketHead && h.baseKey != nil {
					missing[string(h.baseKey)]--
				}
				return nil
			})
		})
		for key, users := range missing {
			if users != 0 {
				return fmt.Errorf("the number of users of base %x is wrong by %d", key, users)
			}
		}
		return err
	})
	return n, err
}
