package group

import (
	"fmt"
	"regexp"
	"testing"
)

func TestOutlookNamesAMissingVoterAndAFillingStore(t *testing.T) {
	for _, c := range []struct {
		voters, active, used, ceiling int64
		want                          string
	}{
		{3, 3, 79, 100, `^\[\]$`},
		{0, 0, 500, 0, `^\[\]$`}, // an external etcd
		{3, 2, 0, 100, "Voter down only 2 of 3 voters"},
		{3, 3, 81, 100, "Group nearly full its store uses 81 MiB, and refuses puts at 100 MiB"},
	} {
		if got := fmt.Sprint(outlook("G", c.voters, c.active, c.used<<20, c.ceiling<<20)); !regexp.MustCompile(c.want).MatchString(got) {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}
