package version

import "testing"

func TestOnlyReleasesBeforeTheLastAreRefused(t *testing.T) {
	for release, want := range map[string]struct {
		number  int32
		refused bool
	}{
		"0.4.0": {40000, true}, "0.8.12": {81200, true}, "0.10.0": {100000, true}, "0.11.0-rc1": {110000, false}, "1.2.3": {1020300, false},
		"8deaa5d5": {}, "": {}, "0.100.0": {},
	} {
		if n, err := Number(release), CheckPeer(release); n != want.number || (err != nil) != want.refused {
			t.Errorf("%q has the number %d and the error %v, want %+v", release, n, err, want)
		}
	}
}
