package paths

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestMultiInstanceChangesOnlyTheImageDirectory(t *testing.T) {
	for _, c := range []struct {
		variable, data string
		changed        bool
	}{{"true", ImageDir, true}, {"false", ImageDir, false}, {"true", "/shared", false}} {
		t.Setenv("MQ_MULTI_INSTANCE", c.variable)
		t.Setenv("QMGRD_DATA", c.data)
		want := c.data
		if c.changed {
			want, _ = multiInstanceDir(ImageDir, SharedImageDir) // blank where the volume is missing
		}
		if got, err := DataDir(""); got != want {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
}

func TestMultiInstanceContainerKeepsItsData(t *testing.T) {
	for _, c := range []struct{ files, want, refusal string }{
		{"shared/other", "shared", ""},
		{"shared/QM1/qm.ini", "shared", ""},
		{"own/QM1/qm.ini", "own", ""},
		{"own/QM1/qm.ini shared/other", "own", ""},
		{"own/QM1/qm.ini shared/QM1/qm.ini", "", "both own and shared"},
		{"own/other", "", "needs a shared volume"},
	} {
		t.Chdir(t.TempDir())
		for name := range strings.FieldsSeq(c.files) {
			if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(name, nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := multiInstanceDir("own", "shared"); got != c.want || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
}
