package diff

import (
	"fmt"
	"runtime"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/base/memory/memguard"
)

const (
	bytesPerObject   = 1024 // estimates what a copy needs
	commandsPerCheck = 256
)

// checkMemory ends a prediction if the process, with more bytes, would use over two thirds of its memory budget. The rest is
// left to the applications and the garbage collector.
func (s *Service) checkMemory(more int64) error {
	limit := s.MemoryLimit()
	over := func() bool { return membudget.Live()+more > limit/3*2 }
	if over() {
		runtime.GC() // the last reading may include an earlier request that was refused
	}
	if over() {
		return fmt.Errorf("the comparison does not fit in the queue manager's memory budget of %d MiB; "+
			"raise the budget, or compare with a restored backup", limit>>20)
	}
	return nil
}

// newMemoryGuard covers what the budget does not: other processes of the cgroup, and a budget above the hard limit.
func newMemoryGuard() *memguard.Guard {
	return memguard.New(fmt.Errorf("the comparison does not fit in the queue manager's memory limit of %d MiB; "+
		"give it more memory, or compare with a restored backup", membudget.Hard()>>20))
}

func (s *Service) checkMemoryForCopy() error {
	return s.checkMemory(int64(s.manager.Catalog().Len()) * bytesPerObject)
}
