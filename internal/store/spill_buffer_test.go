package store

import (
	"bytes"
	"errors"
	"io/fs"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
)

// spillDisk counts the reads and writes of spill and kept files, and lets a test intercept the writes of spill files.
type spillDisk struct {
	*errfs.FS
	calls, read atomic.Int64
	beforeWrite func(size int) error
}

type spillDiskFile struct {
	vfs.File
	disk  *spillDisk
	spill bool
}

func (d *spillDisk) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	f, err := d.FS.OpenFile(name, flag, perm)
	if spill := strings.Contains(name, "/"+spillName); err == nil && (spill || strings.Contains(name, "/kept")) {
		f = &spillDiskFile{f, d, spill}
	}
	return f, err
}

func (f *spillDiskFile) ReadAt(p []byte, off int64) (int, error) {
	f.disk.calls.Add(1)
	f.disk.read.Add(int64(len(p)))
	return f.File.ReadAt(p, off)
}

func (f *spillDiskFile) WriteAt(p []byte, off int64) (int, error) {
	f.disk.calls.Add(1)
	if f.spill && f.disk.beforeWrite != nil {
		if err := f.disk.beforeWrite(len(p)); err != nil {
			n, _ := f.File.WriteAt(p[:len(p)/2], off)
			return n, err
		}
	}
	return f.File.WriteAt(p, off)
}

// spillRig is a store whose nonpersistent messages all spill.
type spillRig struct {
	*testing.T
	disk *spillDisk
	opt  Options
	s    *logStore
}

func newSpillRig(t *testing.T, o Options) *spillRig {
	r := &spillRig{T: t, disk: &spillDisk{FS: errfs.New(vfs.OS())}, opt: o}
	r.opt.Dir, r.opt.FS, r.opt.SegmentSize = t.TempDir(), r.disk, 1<<20
	r.open()
	t.Cleanup(func() { r.s.Close(Preempt, nil) })
	return r
}

func (r *spillRig) ok(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *spillRig) open() {
	var err error
	r.s, err = startLog(r.opt)
	r.ok(err)
}

func (r *spillRig) restart() {
	r.ok(r.s.Close(Immediate, keepAll))
	r.open()
}

func (r *spillRig) commit(fill func(*Tx)) error {
	tx := &Tx{}
	fill(tx)
	return r.s.Commit(r.Context(), tx)
}

// spillQueue is the model of a queue.
type spillQueue struct {
	*spillRig
	q    QID
	rnd  *rand.Rand
	seqs []Seq
	want map[Seq]Rec
	last Seq
}

func (r *spillRig) queue(q QID, seed uint64) *spillQueue {
	return &spillQueue{spillRig: r, q: q, rnd: rand.New(rand.NewPCG(seed, uint64(q))), want: map[Seq]Rec{}}
}

func (m *spillQueue) bytes(n int) []byte {
	b := bytes.Repeat([]byte{byte(m.rnd.Uint32())}, n)
	copy(b, le.AppendUint64(nil, m.rnd.Uint64()))
	return b
}

func (m *spillQueue) put(size int) error {
	m.last++
	rec := Rec{Head: m.bytes(200), Body: m.bytes(size)}
	err := m.commit(func(tx *Tx) { tx.Put(m.q, m.last, rec) })
	if err == nil {
		m.seqs, m.want[m.last] = append(m.seqs, m.last), rec
	}
	return err
}

func (m *spillQueue) check(s Seq) {
	if got, err := m.s.Read(m.q, s); err != nil || !bytes.Equal(got.Head, m.want[s].Head) || !bytes.Equal(got.Body, m.want[s].Body) {
		m.Errorf("message %d of queue %d is not what was put: %v", s, m.q, err)
	}
}

func (m *spillQueue) checkAll() {
	n := len(m.s.vol.seqs(m.q))
	if m.s.view != nil {
		m.ok(m.s.view.load())
		n = len(m.s.view.queues[m.q])
	}
	if n != len(m.seqs) {
		m.Errorf("queue %d has %d messages, want %d", m.q, n, len(m.seqs))
	}
	for _, s := range m.seqs {
		m.check(s)
	}
}

func (m *spillQueue) get(i int) {
	s := m.seqs[i]
	m.check(s)
	if err := m.commit(func(tx *Tx) { tx.Remove(m.q, s, false) }); err != nil {
		m.Error(err)
	}
	copy(m.seqs[1:], m.seqs[:i])
	m.seqs = m.seqs[1:]
	delete(m.want, s)
}

func (m *spillQueue) backOut(i, headSize int) {
	s := m.seqs[i]
	m.want[s] = Rec{Head: m.bytes(headSize), Body: m.want[s].Body}
	if err := m.commit(func(tx *Tx) { tx.SetHead(m.q, s, m.want[s].Head, false) }); err != nil {
		m.Error(err)
	}
}

// work makes random changes, of which puts has a percentage. The disk may refuse those.
func (m *spillQueue) work(steps, puts int) {
	for range steps {
		if len(m.seqs) == 0 || m.rnd.IntN(100) < puts {
			if err := m.put([]int{0, 100, 300, 312, 313, 700, 3000}[m.rnd.IntN(7)]); err != nil && !errors.Is(err, ErrFull) {
				m.Error(err)
			}
			continue
		}
		switch i := []int{0, len(m.seqs) - 1, m.rnd.IntN(len(m.seqs))}[m.rnd.IntN(3)]; m.rnd.IntN(40) {
		case 0:
			m.checkAll()
		case 1:
			m.s.vol.trimSpill()
		case 2, 3, 4, 5, 6, 7:
			m.backOut(i, 200+m.rnd.IntN(4)/3)
		default:
			m.get(i)
		}
	}
}

func TestBufferedMessagesSurviveRandomWorkAndFailedWrites(t *testing.T) {
	for seed := range uint64(4) {
		r := newSpillRig(t, Options{SpillAll: true})
		var writes, buffers atomic.Int64
		r.disk.beforeWrite = func(size int) error {
			if size > 4<<10 {
				buffers.Add(1)
			}
			if writes.Add(1)%7 < int64(seed) {
				return syscall.ENOSPC
			}
			return nil
		}
		queues := []*spillQueue{r.queue(1, seed), r.queue(2, seed), r.queue(3, seed)}
		for round, puts := range []int{80, 50, 30, 70, 0, 80, 50} {
			var all sync.WaitGroup
			for _, m := range queues {
				all.Go(func() { m.work(400, puts) })
			}
			if all.Wait(); round%3 == 2 {
				r.restart()
			}
			for _, m := range queues {
				m.checkAll()
			}
		}
		for _, m := range queues {
			r.ok(r.commit(func(tx *Tx) { tx.DropQueue(m.q) }))
		}
		if s := r.s.spill; s.live != 0 || s.used != 0 || s.end != 0 || r.s.vol.mem != 0 || buffers.Load() == 0 {
			t.Errorf("seed %d: %d uses and %d of %d bytes remain, after %d buffers", seed, s.live, s.used, s.end, buffers.Load())
		}
	}
}

func TestBufferThatCannotBeWrittenIsSavedAtTheStop(t *testing.T) {
	r := newSpillRig(t, Options{SpillAll: true})
	m := r.queue(1, 1)
	r.ok(m.put(100))
	r.disk.beforeWrite = func(int) error { return syscall.EIO }
	for range 1000 {
		_ = m.put(100)
	}
	if want := 1 + 2*int(r.s.spill.buffer.size/spillMin); len(m.seqs) != want {
		t.Errorf("%d messages were accepted, want %d", len(m.seqs), want)
	}
	m.checkAll()
	r.restart()
	m.checkAll()
}

func TestMessagesChangeWhileTheirBufferIsWritten(t *testing.T) {
	r := newSpillRig(t, Options{SpillAll: true})
	m, other := r.queue(1, 1), r.queue(2, 1)
	for range 10 {
		r.ok(m.put(100))
	}
	proceed := make(chan struct{})
	release := sync.OnceFunc(func() { close(proceed) })
	defer release()
	r.disk.beforeWrite = func(size int) error {
		if size > spillMin {
			<-proceed
		}
		return nil
	}
	for r.s.spill.buffer.write == nil {
		r.ok(other.put(100))
	}
	m.backOut(3, 200)
	m.get(5)
	r.ok(m.put(100)) // it must not take the place of that message
	m.checkAll()     // reads ahead what is not written yet
	release()
	for first := r.s.spill.buffer.write; r.s.spill.buffer.write == first; {
		r.ok(other.put(100))
	}
	other.checkAll()
	m.checkAll()
}

func TestBacklogIsSpilledSavedAndReadWithFewSystemCalls(t *testing.T) {
	const n = 20_000
	r := newSpillRig(t, Options{MemoryLimit: 1 << 20})
	m := r.queue(1, 1)
	for range n {
		r.ok(m.put(200))
	}
	r.restart()
	r.ok(r.s.Live(func(Live) error { return nil }))
	for range n {
		m.get(0)
	}
	if calls := r.disk.calls.Load(); calls > n/4 {
		t.Errorf("%d reads and writes for %d messages", calls, n)
	}
}

func TestSpillFileStaysSmallIfOneMessageInFiftyStays(t *testing.T) {
	for _, size := range []int{16, 1024} {
		r := newSpillRig(t, Options{SpillAll: true})
		m, left := r.queue(1, 1), 0
		for i := range 25_000 {
			r.ok(m.put(size))
			if i >= 2000 && i%50 == 0 {
				left++
			} else if i >= 2000 {
				m.get(left)
			}
		}
		file, err := r.s.spill.f.Size()
		if queued := int64(len(m.seqs) * (200 + size)); err != nil || file > 3*queued {
			t.Errorf("%d bytes of messages hold %d bytes of the spill file: %v", queued, file, err)
		}
		m.checkAll()
	}
}

func TestAStandingBacklogIsNotReadAgainAndAgain(t *testing.T) {
	const depth, size = 1000, 800
	r := newSpillRig(t, Options{SpillAll: true})
	m := r.queue(1, 1)
	for range depth {
		r.ok(m.put(size))
	}
	for range 2 * depth {
		m.get(0)
		r.ok(m.put(size))
	}
	if read, got := r.disk.read.Load(), int64(2*depth*(size+200)); read > 3*got {
		t.Errorf("%d bytes were read for messages of %d", read, got)
	}
}

// blockWrite puts messages until the write of a buffer has begun. That write goes on after a while.
func (m *spillQueue) blockWrite() (write *backgroundWrite) {
	var first atomic.Bool
	m.disk.beforeWrite = func(size int) error {
		if size > spillMin && !first.Swap(true) {
			time.Sleep(200 * time.Millisecond)
		}
		return nil
	}
	for m.s.spill.buffer.write == nil {
		m.ok(m.put(100))
	}
	return m.s.spill.buffer.write
}

func TestLateWriteDoesNotReachAnEmptiedSpillFile(t *testing.T) {
	m := newSpillRig(t, Options{SpillAll: true}).queue(1, 1)
	write := m.blockWrite()
	for len(m.seqs) > 0 {
		m.get(0)
	}
	m.ok(m.put(20_000))
	m.ok(write.wait())
	m.checkAll()
}

func TestStopSavesABufferThatIsBeingWritten(t *testing.T) {
	m := newSpillRig(t, Options{SpillAll: true}).queue(1, 1)
	write := m.blockWrite()
	m.backOut(3, 200)
	m.restart()
	m.ok(write.wait()) // the file was still open
	m.checkAll()
}

func TestBackoutInAWrittenBufferTakesNoMemory(t *testing.T) {
	m := newSpillRig(t, Options{SpillAll: true}).queue(1, 1)
	m.ok(m.blockWrite().wait())
	m.backOut(3, 200)
	if m.s.vol.mem != 0 {
		t.Errorf("%d bytes are in memory", m.s.vol.mem)
	}
	m.checkAll()
}

func TestTrimTakesTheFreeExtentsOfAWrittenBuffer(t *testing.T) {
	m := newSpillRig(t, Options{MemoryLimit: 1}).queue(1, 1)
	m.ok(m.blockWrite().wait())
	const freed = 240
	for range freed {
		m.get(len(m.seqs) - 5)
	}
	m.s.vol.trimSpill()
	if n := len(m.s.spill.gaps[0]) + len(m.s.spill.holes[0]); n != freed {
		t.Errorf("%d extents can be reused, want %d", n, freed)
	}
	for range freed {
		m.ok(m.put(100))
	}
	m.checkAll()
}
