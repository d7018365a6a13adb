package changelog

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestRotationKeepsTheNewestEntriesInOrder(t *testing.T) {
	now := time.Unix(0, 0)
	l := New(t.TempDir(), 1000, func() time.Time { return now }, func(err error) { t.Error(err) })
	defer l.Close()
	for i := 1; i <= 100; i++ {
		now = time.Unix(int64(i), 0)
		l.Discarded(Actor{}, "QLOCAL", "Q", i)
	}
	all, err := l.Read(Query{Limit: 100})
	if err != nil || len(all.Entries) < 20 || len(all.Entries) > 40 || all.More {
		t.Fatalf("%d entries: %v", len(all.Entries), err)
	}
	for _, q := range []Query{{Limit: 15}, {Limit: 100, Since: time.Unix(86, 0), Object: "Q*"}} {
		page, err := l.Read(q)
		if err != nil || len(page.Entries) != 15 || page.More != (q.Limit == 15) {
			t.Fatalf("%+v: %+v, %v", q, page, err)
		}
		for i, e := range page.Entries {
			if e.Messages != 86+i {
				t.Errorf("entry %d is %+v", i, e)
			}
		}
	}
}

func TestFailureIsReportedOnceAndCounted(t *testing.T) {
	var reports []string
	dir := filepath.Join(t.TempDir(), "errors")
	l := New(dir, FileSize, time.Now, func(err error) { reports = append(reports, err.Error()) })
	defer l.Close()
	for range 3 {
		l.Discarded(Actor{}, "QLOCAL", "Q", 1)
	}
	must(t, os.Mkdir(dir, 0o700))
	must(t, os.WriteFile(fileNames(dir)[0], []byte(`{"v":1,"ti`), 0o600))
	l.Discarded(Actor{}, "QLOCAL", "Q", 1)
	page, err := l.Read(Query{Limit: 9})
	if err != nil || len(page.Entries) != 1 || page.Damaged != 1 || len(reports) != 2 || !strings.HasSuffix(reports[1], ": 3") {
		t.Errorf("%+v, %v, %q", page, err, reports)
	}
}

func FuzzTextStaysText(f *testing.F) {
	f.Add("a\n{\"v\":1}\x1b[2J\u009b\u202e<é>\\", []byte(`{"v":1,"na`))
	f.Fuzz(func(t *testing.T, text string, damage []byte) {
		text = strings.ToValidUTF8(text, "?")
		e := Entry{Actor: Actor{User: text, Application: text}, Name: text, Attributes: []Attribute{{Name: "DESCR", Old: text, New: text}}}
		line := encode(&e)
		if strings.ContainsFunc(string(line)+strings.Replace(e.Text(), "\n", "", 2), func(r rune) bool { return !unicode.IsGraphic(r) }) {
			t.Errorf("%q, %q", line, e.Text())
		}
		var page Page
		must(t, page.prepend(bytes.NewReader(slices.Concat(damage, line)), Query{Object: text, Limit: 1}))
		if !reflect.DeepEqual(page.Entries, []Entry{e}) {
			t.Errorf("read back as %+v", page)
		}
	})
}

func TestSessionsDoNotPushAnAdministratorsEntryOut(t *testing.T) {
	l := New(t.TempDir(), 1000, time.Now, func(err error) { t.Error(err) })
	defer l.Close()
	l.Record(Actor{Origin: "MQSC"}, Entry{Action: Alter, Type: "QLOCAL", Name: "PAYMENTS"})
	for range 100 {
		l.Record(Actor{Origin: "MQTT"}, Entry{Action: Create, Type: "SUB", Name: "lamp"})
	}
	if page, err := l.Read(Query{Object: "PAYMENTS", Limit: 1}); err != nil || len(page.Entries) != 1 {
		t.Errorf("%+v, %v", page, err)
	}
}
