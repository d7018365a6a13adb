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
		{"the routes alternate", "A", 1, Entry{1, 9}, ""},
		{"retry between the other's", "B", 1, Entry{1, 7}, ""},
		{"only copy in the other's gap", "B", 1, Entry{1, 8}, ""},
		{"next block", "B", 1, Entry{1, 5 + blockSize}, ""},
		{"other epoch", "B", 2, Entry{1, 5}, ""},
		{"restarted publisher", "B", 1, Entry{2, 5}, ""},
		{"earlier release", "A", 1, Entry{}, ""},
		{"earlier release on another route", "B", 1, Entry{}, ""},
	} {
		if got := a.Record(c.sender, "ORIGIN", c.epoch, c.entry); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
	for epoch := range Epoch(3 * maxBlocks) {
		a.Record("A", "OTHER", epoch, Entry{1, 1})
		if a.Record("B", "ORIGIN", 1, Entry{1, 5}) != "A" {
			t.Fatal("a block in use was forgotten")
		}
	}
	if n := len(a.recent) + len(a.older); n > 2*maxBlocks {
		t.Errorf("%d blocks are remembered", n)
	}
}
