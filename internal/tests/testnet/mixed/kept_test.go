package mixed_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func nonpersistent(text string) *mq.Message {
	m := mq.NewText(text)
	m.Persistence = mq.NonPersistent
	return m
}

// The backlog of NPMCLASS(HIGH) messages does not fit in memory. Since 0.9.0, the stop leaves it in the spill file.
func TestKeptMessageDataOfEachRelease(t *testing.T) {
	testtier.Long(t)
	var texts []string
	for i := range 60 {
		texts = append(texts, strings.Repeat(fmt.Sprintf("%02d", i), []int{5, 5_000, 600_000}[i%3]))
	}
	for _, release := range testnet.ReleasesSince(testnet.FifthRelease) {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			n := testnet.Start(t, "A", testnet.Options{Release: release, INI: "Store:\n MemoryLimit=1M\n"})
			n.MQSC("DEFINE QLOCAL(HIGH) NPMCLASS(HIGH)")
			for _, text := range texts {
				n.PutMessage("HIGH", nonpersistent(text))
			}
			n.Stop()
			if testnet.IsSince(testnet.NinthRelease, release) {
				if _, err := os.Stat(filepath.Join(n.Dir(), "kept.spill")); err != nil || !reachedFormat(9)(n) {
					t.Fatalf("the release has not stopped in place: %v", err)
				}
			}
			n.Upgrade()
			if got := string(n.Get("HIGH").Body); got != texts[0] {
				t.Fatalf("the first message is %.20q", got)
			}
			n.Restart()
			expect(t, n, "HIGH", texts[1:]...)
		})
	}
}

// Short publications share a stored batch, and a long one ends its batch.
func TestKeptRetainedDataOfEachRelease(t *testing.T) {
	testtier.Long(t)
	texts := []string{"short", strings.Repeat("long", 20_000), "last"}
	for _, release := range testnet.ReleasesSince(testnet.NinthRelease) {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			n := startAt(t, "A", "A", release)
			n.MQSC("ALTER QLOCAL(SYSTEM.RETAINED.PUB.QUEUE) NPMCLASS(HIGH)")
			c, retained := n.Connect(), mq.PubOptions{PutOptions: mq.PutOptions{Flags: mqi.MQPMO_RETAIN}}
			for i, text := range texts {
				if err := c.Publish(t.Context(), fmt.Sprint("kept/", i), nonpersistent(text), retained); err != nil {
					t.Fatal(err)
				}
			}
			c.Close()
			for _, step := range []func(){n.Upgrade, n.Restart} {
				step()
				for i, text := range texts {
					n.MQSC("DEFINE SUB(S) TOPICSTR('kept/%d') DEST(IN) PSPROP(NONE)\nDELETE SUB(S)", i)
					expect(t, n, "IN", text)
				}
			}
		})
	}
}
