package store

import (
	"slices"
	"sort"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// minTrim is how much must have been freed in the spill file before another trim is worth its cost.
const minTrim = 64 << 10

// trimSpill returns the free extents of the spill file to the file system, and reports whether there were any. It works without the
// lock, so it takes them out of use meanwhile.
func (v *volatile) trimSpill() bool {
	v.mu.Lock()
	s := v.spill
	if s == nil || s.closed || s.freed < minTrim {
		v.mu.Unlock()
		return false
	}
	s.retireIfWritten()
	file, gaps, free := s.f, s.gaps, s.consumed
	s.gaps, s.consumed, s.freed = freeExtents{}, nil, 0
	s.live++ // the file stays
	v.mu.Unlock()

	var rest []byteRange // parts of pages, which may become whole ones with their neighbours
	free = mergeRanges(free)
	for _, r := range free {
		if pages := r.innerPages(); pages.size == 0 {
			rest = append(rest, r)
		} else {
			rest = append(rest, byteRange{r.off, pages.off - r.off}, byteRange{pages.end(), r.end() - pages.end()})
		}
	}
	for class, offsets := range gaps {
		for _, off := range offsets {
			free = append(free, byteRange{off, classSize(class)})
		}
	}
	returned := slices.DeleteFunc(mergeRanges(free), func(r byteRange) bool {
		pages := r.innerPages()
		return pages.size == 0 || vfs.Deallocate(file, pages.off, pages.size) != nil
	})
	if len(returned) > 0 {
		vfs.AwaitFreed(s.dir)
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	for class, offsets := range gaps {
		for _, off := range offsets {
			list := &s.gaps
			i := sort.Search(len(returned), func(i int) bool { return returned[i].end() > off })
			if i < len(returned) && returned[i].off <= off {
				list = &s.holes
			}
			list[class] = append(list[class], off)
		}
	}
	s.consumed = append(s.consumed, slices.DeleteFunc(rest, func(r byteRange) bool { return r.size == 0 })...)
	s.release()
	return len(returned) > 0
}
