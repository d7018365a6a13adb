package paths

import (
	"os"
	"testing"
)

func TestSystemQueueManagerIsFoundUnlessADirectoryWasChosen(t *testing.T) {
	own, system := t.TempDir(), t.TempDir()
	t.Setenv("QMGRD_DATA", "")
	t.Setenv("STATE_DIRECTORY", own)
	for _, dir := range []string{Dir(own, "BOTH"), Dir(system, "BOTH"), Dir(system, "SYSTEM")} {
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for qm, want := range map[string]string{"BOTH": own, "SYSTEM": system, "NONE": own} {
		if got := locate(own, system, qm); got != want {
			t.Errorf("%s is sought in %s", qm, got)
		}
	}
	t.Setenv("QMGRD_DATA", own)
	if got := locate(own, system, "SYSTEM"); got != own {
		t.Errorf("QMGRD_DATA was passed over for %s", got)
	}
}
