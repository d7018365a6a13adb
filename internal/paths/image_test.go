package paths

import "testing"

func TestMultiInstanceContainerUsesTheSharedVolume(t *testing.T) {
	for _, c := range []struct{ variable, data, want string }{
		{"true", "/mnt/mqm", "/mnt/mqm-data"},
		{"false", "/mnt/mqm", "/mnt/mqm"},
		{"true", "/shared", "/shared"},
	} {
		t.Setenv("MQ_MULTI_INSTANCE", c.variable)
		t.Setenv("QMGRD_DATA", c.data)
		if got, err := DataDir(""); got != c.want || err != nil {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
}
