package index

import (
	"reflect"
	"testing"

	"github.com/qmgrd/qmgrd/internal/store"
)

// fill appends n visible messages to an index from which none has been removed.
func fill(x *Index, n int, priority uint8) {
	for range n {
		x.Load(Entry{Seq: store.Seq(x.Len() + 1), Priority: priority}, Traits{})
	}
}

func find(x *Index, t Match) uint32 { return x.Find(&Search{Match: &t}) }

func TestEntrySize(t *testing.T) {
	if size := reflect.TypeFor[Entry]().Size(); size != 48 {
		t.Errorf("an entry takes %d bytes, but docs/reference/limits.md says 48", size)
	}
}

func TestReadingDoesNotWriteToAnEmptyIndex(t *testing.T) {
	var x Index
	find(&x, Match{ByMsgID: true})
	x.Backlog(0)
	x.ScanExpired(1, true)
	x.Trim()
	if !reflect.ValueOf(x).IsZero() {
		t.Errorf("the index is %+v", x)
	}
}

func TestPutAndGetDoNotAllocate(t *testing.T) {
	var x Index
	s := Search{Match: &Match{}}
	allocs := testing.AllocsPerRun(10, func() {
		for seq := range store.Seq(500) {
			x.Commit(x.Add(Entry{Seq: seq + 1}, Traits{}, 1))
		}
		for slot := x.Find(&s); slot != 0; slot = x.Find(&s) {
			x.Take(slot, 1)
			x.Remove(slot)
		}
	})
	if allocs != 0 {
		t.Errorf("%v allocations", allocs)
	}
}

func TestPutDoesNotWalkTheChainOfAnotherPriority(t *testing.T) {
	var x Index
	fill(&x, 2000, 0)
	find(&x, Match{ByCorrelID: true, CorrelHash: 1})
	if x.byCor == nil {
		t.Fatal("no hash table")
	}
	ids, hash, hashed := x.byCor, x.byCor.hash, 0
	ids.hash = func(slot uint32) uint32 { hashed++; return hash(slot) }
	if fill(&x, 500, 9); hashed != 500 {
		t.Errorf("500 puts hashed %d entries", hashed)
	}
	chained := 0
	for slot := ids.head[ids.bucketOf(x.lists[9].head)]; slot != 0; slot = ids.next[slot] {
		chained++
	}
	if chained != 500 {
		t.Errorf("the 500 messages of the higher priority are in a chain of %d", chained)
	}
}

func TestBrowseByIdentifierContinuesAtTheCursor(t *testing.T) {
	var x Index
	fill(&x, 500, 0)
	fill(&x, 500, 1)
	s := Search{Reader: &Reader{}, Match: &Match{ByCorrelID: true}}
	browsed := 0
	for slot := x.Find(&s); slot != 0; browsed++ {
		x.MoveCursor(s.Reader, slot)
		s.After, s.From = s.Reader.Cursor()
		// Hide the start of the cursor's chain, so that a search that started there again would miss the rest.
		head := &x.byCor.head[x.byCor.bucketOf(slot)]
		first := *head
		*head = 0
		slot = x.Find(&s)
		*head = first
	}
	if browsed != 1000 {
		t.Errorf("browsed %d messages", browsed)
	}
}

func TestSearchSkipsUncommittedGets(t *testing.T) {
	var x Index
	fill(&x, 20000, 0)
	for range x.Len() {
		slot := find(&x, Match{})
		if prev := x.At(slot).prev; x.lists[0].first != slot || prev != 0 && !x.At(prev).Hidden() {
			t.Fatalf("found slot %d, but the list is %+v", slot, x.lists[0])
		}
		x.Take(slot, 1)
	}
	if find(&x, Match{}) != 0 || !x.lists[0].none {
		t.Error("the list does not know that nothing is visible")
	}
}

func TestSelectorScanWithoutAnchorResumesAtTheLastExamined(t *testing.T) {
	var x Index
	fill(&x, 9, 0)
	for seq := range store.Seq(11) {
		l := scannedList{seq: seq}
		r := x.route(&Search{}, 0)
		if at := x.At(l.resume(&r)).Seq; at != min(max(seq, 1), 9) {
			t.Errorf("examined up to %d, resumes at %d", seq, at)
		}
	}
}
