package qmgrtest

import (
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// Dispose treats a message as a channel does when the message's destination has refused it.
func Dispose(c *qmgr.Conn, md *mqi.MD, body []byte, queue, queueManager string, why mqi.RC, syncpoint bool) error {
	to := mover.Destination{Queue: queue, QMgr: queueManager}
	_, err := c.Dispose(mover.Undelivered{MD: *md, Data: body, To: to, Reason: why, NoSyncpoint: !syncpoint})
	return err
}
