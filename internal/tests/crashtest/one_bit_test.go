package crashtest

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// storedItem is a message or a retained publication.
type storedItem struct {
	name, queue, body string // queue is "" for a retained publication
	id                mqi.ID
}

// namedIn looks for a report of its loss.
func (i storedItem) namedIn(report string) bool {
	if i.queue == "" {
		return strings.Contains(report, `the retained publication on topic "p/`+i.name+`"`)
	}
	return strings.Contains(report, fmt.Sprintf("on queue %s with MsgId %X and put time 2026-05-14", i.queue, i.id[:]))
}

func (w *world) browseAll(t *testing.T) (items []storedItem) {
	for _, q := range []string{"Q1", "Q2", "COPY"} {
		h, err := w.handle(q)
		must(t, err)
		for option := int32(mqi.MQGMO_BROWSE_FIRST); ; option = mqi.MQGMO_BROWSE_NEXT {
			md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
			gmo.Options = option
			body, _, err := w.c.Get(bg, h, &md, &gmo, 4<<20)
			if _, rc := mqi.Reason(err); rc == mqi.MQRC_NO_MSG_AVAILABLE {
				break
			}
			must(t, err)
			name, _, _ := strings.Cut(string(body), ":")
			items = append(items, storedItem{name, q, string(body), md.MsgID})
		}
	}
	retained := newModel()
	must(t, w.readRetained(retained))
	for topic, body := range retained.retained {
		items = append(items, storedItem{name: strings.TrimPrefix(topic, "p/"), body: body})
	}
	return items
}

// storeOfEachKind leaves the items whose names begin with "log" in the log, unless it stops in an orderly way.
func storeOfEachKind(t *testing.T, mode store.StopMode) (dir string, items []storedItem) {
	dir = filepath.Join(t.TempDir(), "QM1")
	w, err := openWorldWith(vfs.OS(), dir, 1<<20)
	must(t, err)
	for _, text := range []string{"QLOCAL(Q1) NPMCLASS(HIGH) DESCR('a definition')", "QLOCAL(COPY)", "QLOCAL(Q2) STREAMQ(COPY)"} {
		_, err := w.command("DEFINE " + text)
		must(t, err)
	}
	rest := noise()
	body := func(name string, size int) string { rest = rest[size:]; return name + ":" + string(rest[:size]) }
	for _, place := range []string{"state", "log"} {
		must(t, w.st.Checkpoint(bg))
		for i, kind := range []string{"Short", "Long", "Big"} {
			must(t, w.put("Q1", body(place+kind, []int{100, 70_000, 270_000}[i]), mqi.MQPMO_NO_SYNCPOINT, true))
		}
		must(t, w.put("Q2", body(place+"Shared", 5000), mqi.MQPMO_NO_SYNCPOINT, true))
		must(t, w.publish("p/"+place+"Retained", body("p/"+place+"Retained", 500)))
	}
	for i := 0; i < 3 && mode != store.Preempt; i++ {
		must(t, w.put("Q1", body(fmt.Sprint("high", i), 100), mqi.MQPMO_NO_SYNCPOINT, false))
	}
	items = w.browseAll(t)
	w.end(mode)
	return dir, items
}

// flipNear changes the same bit at a distance from each occurrence of a pattern: free pages may hold earlier copies.
func flipNear(t *testing.T, glob string, pattern []byte, distance func(file []byte, at int) int, bit int) {
	names, _ := filepath.Glob(glob)
	found := false
	for _, name := range names {
		data, err := os.ReadFile(name)
		must(t, err)
		for from := 0; bytes.Contains(data[from:], pattern); from += len(pattern) {
			from += bytes.Index(data[from:], pattern)
			data[from+distance(data, from)] ^= 1 << bit
			found = true
		}
		must(t, os.WriteFile(name, data, 0o600))
	}
	if !found {
		t.Fatalf("%s does not have the record", glob)
	}
}

// frameStart returns the offset of the frame of a segment that covers an offset.
func frameStart(segment []byte, at int) (start int) {
	for next := 32; next <= at; next += (32 + int(binary.LittleEndian.Uint32(segment[next:])) + 7) &^ 7 {
		start = next
	}
	return start
}

type oneBitCase struct {
	file, item, part string
	lost             int // -1: that depends on the bit
}

func (c oneBitCase) damage(t *testing.T, dir string, items []storedItem, rnd *rand.Rand) {
	item := items[max(slices.IndexFunc(items, func(i storedItem) bool { return i.name == c.item }), 0)]
	pattern, offset := []byte(item.body), rnd.IntN(len(item.body))
	distance := func([]byte, int) int { return offset }
	switch c.part {
	case "header": // the fields after the MsgId
		pattern, offset = item.id[:], len(item.id)+rnd.IntN(20)
	case "checksum":
		offset = -1 - rnd.IntN(4)
	case "reference":
		sum := crc32.Checksum(pattern, crc32.MakeTable(crc32.Castagnoli))
		pattern, offset = binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(nil, uint32(len(pattern))), sum), rnd.IntN(24)-16
	case "frame":
		distance = func(file []byte, at int) int { return frameStart(file, at) + offset%32 - at }
	case "lengths":
		pattern, offset = []byte("QMKEPT1\n"), pick(rnd, 0, 8, 28, 32)+rnd.IntN(4)
	case "meta page":
		data, err := os.ReadFile(filepath.Join(dir, c.file))
		must(t, err)
		pattern, offset = data[rnd.IntN(2)*os.Getpagesize():][:80], rnd.IntN(80)
	case "definition":
		pattern, offset = []byte("a definition"), rnd.IntN(12)
	}
	flipNear(t, filepath.Join(dir, c.file), pattern, distance, rnd.IntN(8))
}

// After one changed bit a queue manager starts, with AcceptLoss at most. It names exactly what it has lost, and alters nothing else.
func TestOneBitInEachKindOfRecord(t *testing.T) {
	testtier.Long(t)
	const state, log, big = "state.db", "log/*.seg", "big/*"
	for mode, cases := range map[store.StopMode][]oneBitCase{
		store.Preempt: {
			{state, "stateShort", "body", 1}, {state, "stateShort", "checksum", 1}, {state, "stateShort", "header", 1},
			{log, "stateLong", "body", 1}, {big, "stateBig", "body", 1}, {log, "stateShared", "body", 2},
			{state, "stateLong", "reference", 1}, {state, "stateBig", "reference", 1}, {state, "stateRetained", "body", 1},
			{log, "logShort", "body", 1}, {log, "logShort", "header", 1}, {log, "logLong", "body", 1}, {big, "logBig", "body", 1},
			{log, "logShared", "body", 2}, {log, "logRetained", "body", 1}, {log, "logShort", "frame", 6}, {log, "logLong", "frame", 5},
			{state, "", "meta page", 0}, {state, "", "definition", 0},
		},
		store.Immediate: {{"kept", "high1", "body", 1}, {"kept", "high1", "header", 1}, {"kept", "", "lengths", -1}, {state, "", "meta page", 0}},
	} {
		base, items := storeOfEachKind(t, mode)
		for i, c := range cases {
			t.Run(c.item+" "+c.part, func(t *testing.T) {
				for round := range (budget{test: 2, crash: 40, release: 400}).of(t) {
					dir := base + ".copy"
					must(t, os.RemoveAll(dir))
					must(t, os.CopyFS(dir, os.DirFS(base)))
					c.damage(t, dir, items, rand.New(rand.NewPCG(uint64(i), uint64(round))))
					c.salvage(t, dir, items)
				}
			})
		}
	}
}

func (c oneBitCase) salvage(t *testing.T, dir string, items []storedItem) {
	var report string
	o := store.Options{Dir: dir, SegmentSize: 1 << 20, Namer: qmgr.StoreNames{}, Notice: func(n store.Notice) { report += n.Text + "\n" }}
	if c.part == "reference" {
		requireNothingDeleted(t, o)
	}
	err := store.Salvage(o)
	if c.part == "definition" {
		if !store.NeedsBackup(err) {
			t.Fatalf("a damaged definition: %v", err)
		}
		return
	}
	must(t, err)
	must(t, checkClean(nil, dir))
	w, err := openWorldWith(vfs.OS(), dir, 1<<20)
	must(t, err)
	defer w.end(store.Preempt)
	left, lost := w.browseAll(t), 0
	for _, item := range items {
		named := item.namedIn(report)
		if slices.Contains(left, item) {
			if named {
				t.Errorf("%s is reported, but not lost:\n%s", item.name, report)
			}
			continue
		}
		lost++
		unreadable := (c.part == "header" || c.part == "lengths") && strings.Contains(report, "on queue "+item.queue)
		if !named && !unreadable {
			t.Errorf("%s is lost, but not reported:\n%s", item.name, report)
		}
	}
	if len(left) != len(items)-lost || lost != c.lost && (c.lost >= 0 || lost > 1) {
		t.Fatalf("%d of %d are left, and %d lost instead of %d:\n%s", len(left), len(items), lost, c.lost, report)
	}
}

func requireNothingDeleted(t *testing.T, o store.Options) {
	before, _ := filepath.Glob(filepath.Join(o.Dir, "*/0*"))
	s, err := store.Start(o)
	must(t, err)
	must(t, s.Close(store.Immediate, nil))
	if after, _ := filepath.Glob(filepath.Join(o.Dir, "*/0*")); !slices.Equal(before, after) {
		t.Fatalf("a plain start has left %v of %v", after, before)
	}
}
