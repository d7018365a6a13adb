package export

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

func FuzzReadHeader(f *testing.F) {
	f.Add([]byte("* qmgrd export of queue manager QM1\n* Without the default QMGR QMGR\nALTER QMGR"))
	f.Fuzz(func(t *testing.T, script []byte) {
		if ReadHeader(script).Lacks(qmgr.Key{Class: objdef.ClassQmgr, Name: objdef.QmgrName}) {
			t.Error("a comment removes the queue manager's own definition")
		}
		if h := ReadHeader(append([]byte("PING QMGR\n"), script...)); h.QueueManager != "" {
			t.Error("a comment after a command was read")
		}
	})
}
