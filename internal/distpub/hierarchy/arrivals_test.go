package hierarchy

import "testing"

func TestArrivalsRefuseOnlySecondCopies(t *testing.T) {
	var a Arrivals
	for _, c := range []struct {
		name, sender string
		epoch        Epoch
		entry        Entry
		want         string
	}{
		{"first copy", "A", 1, Entry{1, 5}, ""},
		{"retry", "A", 1, Entry{1, 5}, ""},
		{"second copy", "B", 1, Entry{1, 5}, "A"},
		{"new route after a restore", "B", 1, Entry{1, 7}, ""},
		{"overtaken on the old route", "A", 1, Entry{1, 6}, ""},
		{"its second copy", "B", 1, Entry{1, 6}, "A"},
		{"other epoch", "B", 2, Entry{1, 5}, ""},
		{"restarted publisher", "B", 1, Entry{2, 5}, ""},
		{"earlier release", "A", 1, Entry{}, ""},
		{"earlier release on another route", "B", 1, Entry{}, ""},
	} {
		if got := a.Record(c.sender, "ORIGIN", c.epoch, c.entry); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
	for epoch := range Epoch(3 * maxStreams) {
		a.Record("A", "OTHER", epoch, Entry{1, 1})
		if a.Record("B", "ORIGIN", 1, Entry{1, 5}) != "A" {
			t.Fatal("a stream in use was forgotten")
		}
	}
	if n := len(a.recent) + len(a.older); n > 2*maxStreams {
		t.Errorf("%d streams are remembered", n)
	}
}
