package main

import (
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/mem"
)

// gRPC's own pool has no buffer between 32 KiB and 1 MiB, and clears a buffer before each use. A queue-sharing group's batches are
// mostly in that range. The pool belongs to the whole process, and gRPC lets only init replace it.
func init() {
	experimental.SetDefaultBufferPool(mem.NewTieredBufferPool(256, 4<<10, 16<<10, 32<<10, 64<<10, 128<<10, 256<<10, 512<<10, 1<<20))
}
