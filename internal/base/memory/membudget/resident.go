package membudget

import (
	"fmt"
	"os"
	"runtime/metrics"
)

// Retained returns the bytes that the runtime has taken from the system and not returned.
func Retained() int64 {
	classes := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(classes)
	return int64(classes[0].Value.Uint64() - classes[1].Value.Uint64())
}

// Resident returns the bytes that count against Hard and that the kernel cannot reclaim, which leaves out mapped files. Huge pages
// can make that more than Retained. Without /proc, it returns Retained.
func Resident() int64 {
	statm, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		return Retained()
	}
	var size, resident, shared int64 // in pages
	_, err = fmt.Sscan(string(statm), &size, &resident, &shared)
	if err != nil {
		return Retained()
	}
	return (resident - shared) * int64(os.Getpagesize())
}
