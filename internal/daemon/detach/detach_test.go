package detach

import (
	"errors"
	"testing"

	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
)

// A detached start's failure keeps its kind by its code, not by its words.
func TestDetachErrorKind(t *testing.T) {
	e := newDetachError(5, "running: the queue manager is running: QM1")
	if !errors.Is(e, qmdir.ErrRunning) || errors.Is(e, qmdir.ErrNoSuch) || e.Error() != "the queue manager is running: QM1" {
		t.Errorf("%+v", e)
	}
	e = newDetachError(20, "other: the queue manager does not exist in this text")
	if errors.Is(e, qmdir.ErrNoSuch) {
		t.Errorf("%+v is told by its words", e)
	}
	if e = newDetachError(20, "a plain: text"); e.Error() != "a plain: text" || errors.Is(e, qmdir.ErrRunning) {
		t.Errorf("%+v", e)
	}
}
