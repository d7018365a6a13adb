package history

import (
	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// shareKind names a part of the history that has its own files and size, so that no other pushes its entries out.
type shareKind int

// The losses are written first, so that after a crash they reach at least as far as the routine events.
const (
	losses         shareKind = iota // dead letters, operators' actions, and persistent messages that are lost
	volatileLosses                  // other losses, which can come in floods
	routine
	minutes
	hours
	shareCount
)

func (k shareKind) String() string {
	return [...]string{losses: "losses", volatileLosses: "volatile", routine: "messages", minutes: "minutes", hours: "hours"}[k]
}

func (k shareKind) ofMessages() bool { return k <= routine }

const (
	blockSize   = 60 << 10 // a block is full once it is this long
	minBlocks   = 4        // that may wait for the writer, even if memory is short
	maxBlocks   = 128
	hurryBlocks = 3
	spareBlocks = 6
)

// block is a block of a file while it is in memory.
type block struct {
	data    []byte // begins with room for the header
	entries int
	first   int64 // when its first entry was added
	to      int64
	hashed  bool
	final   bool
}

// share is the buffer and the files of one shareKind.
type share struct {
	maxBlocks int

	mu       invariants.Mutex
	blocks   []block // the last is being filled
	encoder  encoder // of that block
	spare    [][]byte
	overflow loss

	// Only the writer uses these.
	files
	next header
}

// urgency is what the writer must be told after an entry has been added.
type urgency int

const (
	noNews urgency = iota
	firstEntry
	enoughEntries
)

func (s *share) add(now int64, outcome Outcome, n *Note, memoryShort func() bool) (news urgency) {
	s.mu.Lock()
	defer s.mu.Unlock()
	count := len(s.blocks)
	if count == 0 || len(s.blocks[count-1].data) >= blockSize {
		if count >= s.maxBlocks || count >= minBlocks && memoryShort() {
			s.overflow.add(loss{1, now, now})
			return noNews
		}
		s.beginBlock(now)
		if count++; count == 1 {
			news = firstEntry
		} else if count >= hurryBlocks {
			news = enoughEntries
		}
	}
	b := &s.blocks[count-1]
	b.data = s.encoder.append(b.data, now, outcome, n)
	b.entries++
	b.to, b.hashed = max(b.to, now), b.hashed || n.Hashed
	return news
}

func (s *share) beginBlock(now int64) {
	var data []byte
	if last := len(s.spare) - 1; last >= 0 {
		data, s.spare = s.spare[last][:headerSize], s.spare[:last]
	} else if len(s.blocks) > 0 {
		data = make([]byte, headerSize, blockSize+4<<10)
	} else {
		data = make([]byte, headerSize, 1<<10)
	}
	s.blocks = append(s.blocks, block{data: data, first: now})
	s.encoder.reset()
}

// addBlock adds a sample, unless that is nil.
func (s *share) addBlock(sample *sample) {
	if sample == nil {
		return
	}
	b := block{data: sample.appendTo(make([]byte, headerSize)), entries: 1, first: sample.time, to: sample.time}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.blocks = append(s.blocks, b)
}

func (s *share) empty() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.blocks) == 0
}

// take empties the buffer.
func (s *share) take() (blocks []block) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.next.lost.add(s.overflow)
	blocks, s.blocks, s.overflow = s.blocks, nil, loss{}
	return blocks
}

func (s *share) recycle(blocks []block) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, b := range blocks {
		if s.kind.ofMessages() && len(s.spare) < min(spareBlocks, s.maxBlocks) {
			s.spare = append(s.spare, b.data)
		}
	}
}

// trim frees what the buffer holds for later.
func (s *share) trim() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.spare = nil; len(s.blocks) == 0 {
		s.encoder = encoder{}
	}
}

// drop notes that blocks will not be written. The next header tells of it.
func (s *share) drop(blocks []block) {
	for _, b := range blocks {
		s.next.lost.add(loss{int64(b.entries), b.first, b.to})
	}
}

// store writes blocks, and drops them from the first failure on.
func (s *share) store(blocks []block) error {
	defer s.close()
	for i, b := range blocks {
		h := s.next
		h.to, h.hashed, h.final = max(b.to, h.from), b.hashed, b.final
		h.seal(b.data)
		if err := s.append(b.data); err != nil {
			s.drop(blocks[i:])
			return err
		}
		s.next = header{sequence: h.sequence + 1, from: h.to}
	}
	return nil
}
