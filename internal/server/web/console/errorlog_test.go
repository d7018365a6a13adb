package console

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs"
)

func TestLogPagesHoldEachEntryOnce(t *testing.T) {
	dir := t.TempDir()
	log, err := obs.OpenErrorLog(dir, "QM1", "9", 0, time.Now)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	var all []string
	for i := range 300 {
		all = slices.Insert(all, 0, fmt.Sprintf("Entry %d: %s", i, strings.Repeat("-", logWindow/100)))
		log.Write("AMQ5051I", all[0], nil)
	}
	log.Write("AMQ5051I", strings.Repeat("x", 2*logWindow), nil) // too long for any page
	log.Write("AMQ9202E", "failed", nil)
	all = slices.Insert(all, 0, "failed")
	for q, want := range map[LogQuery][]string{
		{Limit: 30}: all, {Limit: 1000}: all, {Limit: 5, Problems: true}: all[:1], {Limit: 5, Match: "ENTRY 0:"}: all[300:],
	} {
		var got []string
		for more := true; more; more = q.Before > 0 {
			page, err := ReadLog(t.Context(), filepath.Join(dir, "AMQERR01.LOG"), q)
			if err != nil {
				t.Fatal(err)
			}
			for _, e := range page.Entries {
				got = append(got, e.Text)
			}
			q.Before = page.Next
		}
		if !slices.Equal(got, want) {
			t.Errorf("%+v: %d entries, want %d", q, len(got), len(want))
		}
	}
}

func FuzzParseLog(f *testing.F) {
	f.Add("cut" + obs.ErrorLogSeparator + " Time(now)\n\nAMQ1: text" + obs.ErrorLogSeparator)
	f.Fuzz(func(t *testing.T, window string) {
		if next := parseLog(t.Context(), window, 1, LogQuery{Limit: 2}).Next; next < 1 || window != "" && next > int64(len(window)) {
			t.Fatalf("the cursor %d does not move back within the window", next)
		}
	})
}
