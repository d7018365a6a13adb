package qmdir

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
)

func TestACheckOrBackupDoesNotShowAsAStart(t *testing.T) {
	for left, want := range map[State]string{
		{Status: lifecycle.StatusEndedNormal}:                                           lifecycle.StatusEndedNormal,
		{Status: lifecycle.StatusRunning, PID: 4711}:                                    lifecycle.StatusEndedCrashed,
		{Status: lifecycle.StatusRunning, PID: 4711, Ending: lifecycle.StatusEndingNow}: lifecycle.StatusEndedCrashed,
	} {
		t.Run(left.Status+left.Ending, func(t *testing.T) {
			t.Parallel()
			data := t.TempDir()
			if _, err := Create(t.Context(), CreateOptions{DataDir: data, Name: "QM1"}); err != nil {
				t.Fatal(err)
			}
			if err := WriteState(paths.Dir(data, "QM1"), left); err != nil {
				t.Fatal(err)
			}
			err := WhileStopped(data, "QM1", func() error {
				st, err := StatusOf(t.Context(), data, "QM1")
				if st.Status != want || st.PID != 0 || IsEnding(data, "QM1") {
					t.Errorf("got %+v, want %s", st, want)
				}
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
		})
	}
}
