package diff

import (
	"fmt"
	"runtime/metrics"
)

const (
	bytesPerObject   = 1024 // estimates what a copy needs
	commandsPerCheck = 256
)

// checkMemory ends a prediction if the process, with more bytes, would use over two thirds of its memory budget. The rest is
// left to the applications and the garbage collector.
func (s *Service) checkMemory(more int64) error {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	if limit := s.MemoryLimit(); int64(live[0].Value.Uint64())+more > limit/3*2 {
		return fmt.Errorf("the comparison does not fit in the queue manager's memory budget of %d MiB; "+
			"raise the budget, or compare with a restored backup", limit>>20)
	}
	return nil
}

func (s *Service) checkMemoryForCopy() error {
	return s.checkMemory(int64(s.manager.Catalog().Len()) * bytesPerObject)
}
