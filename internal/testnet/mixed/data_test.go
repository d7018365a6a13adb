package mixed_test

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/qmgrd/qmgrd/internal/testnet"
)

func TestDataOfEachRelease(t *testing.T) {
	if testnet.Rounds(t, 0, 1) == 0 {
		t.Skip("builds the earlier releases; run make crash-mixed")
	}
	current := filepath.Join(t.TempDir(), "qmgrd")
	if out, err := exec.Command("go", "build", "-buildvcs=false", "-o", current, "../../../cmd/qmgrd").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	script, err := filepath.Abs("../../../testdata/upgrade/open.sh")
	if err != nil {
		t.Fatal(err)
	}
	for release, ways := range map[string][]string{
		testnet.FirstRelease:    {"stopped", "killed"}, // it has no backup command
		testnet.SecondRelease:   {"stopped", "killed", "backup"},
		testnet.PreviousRelease: {"stopped", "killed", "backup"},
	} {
		for _, how := range ways {
			t.Run(release+" "+how, func(t *testing.T) {
				cmd := exec.Command(script, testnet.Released(t, release), current, how)
				cmd.Dir = t.TempDir()
				if out, err := cmd.CombinedOutput(); err != nil {
					t.Fatalf("%v\n%s", err, out)
				}
			})
		}
	}
}
