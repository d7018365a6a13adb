package store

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

// SetSmallFiles makes short bodies chunked and small state files worth compacting; it returns the function that undoes it.
func SetSmallFiles() func() {
	from, size, least := chunkFrom, chunkSize, compactMin
	chunkFrom, chunkSize, compactMin = 8<<10, 4<<10, 1
	return func() { chunkFrom, chunkSize, compactMin = from, size, least }
}

// Reclaim compacts the state file as the background goroutine does.
func Reclaim(s Store) error { return s.(*logStore).reclaim() }
