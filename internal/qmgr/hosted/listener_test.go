package hosted

import "testing"

func TestSpellingsOfOneAddress(t *testing.T) {
	for _, c := range []struct {
		a, b string
		same bool
	}{
		{"", "*", true}, {"", "0.0.0.0", true}, {"*", "::", true}, {"LOCALHOST", "127.0.0.1", true}, {"::1", "0:0:0:0:0:0:0:1", true},
		{"", "127.0.0.1", false}, {"0.0.0.0", "localhost", false}, {"127.0.0.1", "127.0.0.2", false}, {"", "host", false},
	} {
		if same := normalHost(c.a) == normalHost(c.b); same != c.same {
			t.Errorf("%q and %q: the same is %v", c.a, c.b, same)
		}
	}
}
