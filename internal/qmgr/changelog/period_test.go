package changelog_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

func TestReadAllFailsForAPeriodWithGaps(t *testing.T) {
	dir, now := t.TempDir(), time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC)
	log := changelog.New(dir, 1000, func() time.Time { return now }, func(err error) { t.Error(err) })
	defer log.Close()
	record := func(entries int) (began time.Time) {
		began = now.Add(time.Minute)
		for range entries {
			now = now.Add(time.Minute)
			log.Record(changelog.Actor{}, changelog.Entry{Action: changelog.Create, Type: "QLOCAL", Name: "A"})
		}
		return began
	}
	expect := func(since time.Time, entries int, failure string) {
		t.Helper()
		got, err := log.ReadAll(changelog.Query{Since: since})
		if len(got) != entries || (err == nil) != (failure == "") || err != nil && !strings.Contains(err.Error(), failure) {
			t.Errorf("%d entries, %v", len(got), err)
		}
	}
	first := record(2)
	expect(first.Add(-time.Hour), 2, "")
	record(100)
	expect(first, 0, "older files are gone")
	recent := record(2)
	expect(recent, 2, "")
	log.Record(changelog.Actor{}, changelog.Entry{Action: changelog.Create, Type: "QLOCAL", Name: "OTHER"})
	if got, err := log.ReadAll(changelog.Query{Since: recent, Object: "OTHER"}); len(got) != 1 || err != nil {
		t.Errorf("one object: %d entries, %v", len(got), err)
	}
	if _, err := log.ReadAll(changelog.Query{Since: first, Object: "NONE"}); err == nil {
		t.Error("an object without entries hides the rotation")
	}
	f, err := os.OpenFile(filepath.Join(dir, "changes.log"), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteString(`{"v":1,"ti`); err != nil {
		t.Fatal(err)
	}
	expect(recent, 0, "a line cannot be read")
}
