package changelog_test

import (
	"errors"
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
		if len(got.Entries) != entries || (err == nil) != (failure == "") || err != nil && !strings.Contains(err.Error(), failure) {
			t.Errorf("%d entries, %v", len(got.Entries), err)
		}
	}
	log.Created()
	first := record(2)
	expect(first.Add(-time.Hour), 2, "")
	record(100)
	expect(first, 0, "older files are gone")
	recent := record(2)
	expect(recent, 2, "")
	log.Record(changelog.Actor{}, changelog.Entry{Action: changelog.Create, Type: "QLOCAL", Name: "OTHER"})
	if got, err := log.ReadAll(changelog.Query{Since: recent, Object: "OTHER"}); len(got.Entries) != 1 || err != nil {
		t.Errorf("one object: %d entries, %v", len(got.Entries), err)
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

// newLog returns a log whose clock advances by a minute at each reading, and that clock.
func newLog(t *testing.T, dir string) (*changelog.Log, func() time.Time) {
	at := time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC)
	now := func() time.Time { at = at.Add(time.Minute); return at }
	log := changelog.New(dir, 1000, now, func(error) {})
	t.Cleanup(func() { log.Close() })
	return log, now
}

func TestMarksDecideWhatIsCovered(t *testing.T) {
	for steps, want := range map[string]string{
		"since create start change stop start":         "complete",
		"create start crash start since change":        "complete",
		"create replica since change":                  "complete",
		"start since change stop start":                "complete",
		"since start change":                           "begins later",
		"create start since change crash start":        "incomplete",
		"create start since crash start stop start":    "incomplete",
		"create replica since change stop replica":     "another instance",
		"create replica since change stop start":       "another instance",
		"create start since fail change heal stop new": "could not be written",
	} {
		dir := t.TempDir()
		log, now := newLog(t, dir)
		var since time.Time
		for step := range strings.FieldsSeq(steps) {
			switch step {
			case "create":
				log.Created()
			case "start", "replica":
				log.Started(step == "replica")
			case "stop":
				log.Stopped()
			case "since":
				since = now()
			case "change":
				log.Discarded(changelog.Actor{}, "QLOCAL", "Q", 1)
			case "fail":
				must(t, errors.Join(log.Close(), os.Rename(dir, dir+".away")))
			case "heal":
				must(t, os.Rename(dir+".away", dir))
			case "new": // it does not remember the failure
				log, _ = newLog(t, dir)
			}
		}
		period, err := log.ReadAll(changelog.Query{Since: since})
		switch {
		case err != nil && !strings.Contains(err.Error(), want), err == nil && want != "complete" && want != "incomplete",
			err != nil && want == "complete", err == nil && period.Restart.IsZero() != (want == "complete"):
			t.Errorf("%s: %+v, %v; want %s", steps, period, err, want)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestApplicationsPushOnlyTheirOwnEntriesOut(t *testing.T) {
	log, now := newLog(t, t.TempDir())
	log.Created()
	since := now()
	log.Record(changelog.Actor{Origin: "MQSC"}, changelog.Entry{Action: changelog.Alter, Type: "QLOCAL", Name: "PAYMENTS"})
	for range 100 {
		for _, origin := range []string{"MQTT", "MQSUB", changelog.FromQueueManager} {
			log.Record(changelog.Actor{Origin: origin}, changelog.Entry{Action: changelog.Delete, Type: "SUB", Name: "lamp"})
		}
	}
	period, err := log.ReadAll(changelog.Query{Since: since})
	if err != nil || period.Entries[0].Name != "PAYMENTS" || !period.LacksApplications || len(period.Entries) < 5 {
		t.Errorf("%+v, %v", period, err)
	}
}

func TestEntriesOfOneMillisecondKeepTheirOrder(t *testing.T) {
	log := changelog.New(t.TempDir(), changelog.FileSize, time.Unix(1, 0).UTC, func(err error) { t.Error(err) })
	defer log.Close()
	for i, origin := range []string{"MQSUB", "MQSC", "MQSC", "MQSET", "MQSC", "MQSUB"} {
		log.Discarded(changelog.Actor{Origin: origin}, "QLOCAL", "Q", i+1)
	}
	page, err := log.Read(changelog.Query{Limit: 5})
	if err != nil || len(page.Entries) != 5 || !page.More {
		t.Fatalf("%+v, %v", page, err)
	}
	for i, e := range page.Entries {
		if e.Messages != i+2 {
			t.Errorf("entry %d is %+v", i, e)
		}
	}
}
