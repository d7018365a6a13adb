package daemon

import "testing"

// Packages channel, directory and token test what the option does.
func TestOnlyAConfinedQueueManagerIsKeptToLoopback(t *testing.T) {
	t.Setenv("QMGRD_LOOPBACK_ONLY", "")
	for temporary, want := range map[*Temporary]bool{nil: false, {}: false, {Confined: true}: true} {
		if p := (&process{opt: Options{Temporary: temporary}}); p.loopbackOnly() != want {
			t.Errorf("%+v: want %t", temporary, want)
		}
	}
}
