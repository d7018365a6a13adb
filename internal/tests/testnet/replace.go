package testnet

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/store/backup"
)

// BackUp restarts the queue manager around a backup. restore stops it, and starts it from that backup, which within an hour is a move.
func (n *Node) BackUp() (restore func()) {
	n.t.Helper()
	archive := n.stopAndBackUp()
	n.Start()
	return func() { n.restore(archive) }
}

// Rehost stops, backs up, deletes, restores and starts the queue manager, so the backup lacks nothing.
func (n *Node) Rehost() {
	n.t.Helper()
	n.restore(n.stopAndBackUp())
}

func (n *Node) stopAndBackUp() []byte {
	n.t.Helper()
	var archive bytes.Buffer
	n.Stop()
	n.check(qmdir.BackupStopped(n.t.Context(), &archive, n.DataDir, n.Name, false))
	return archive.Bytes()
}

// BackUpOnline is BackUp without the restart, so the restored queue manager holds publications for every neighbor and partner.
func (n *Node) BackUpOnline() (restore func()) {
	n.t.Helper()
	archive := n.Request(http.MethodPost, "/qmgrd/backup")
	return func() { n.restore(archive) }
}

// restore uses the program of the node's release.
func (n *Node) restore(archive []byte) {
	n.t.Helper()
	n.Stop()
	n.check(os.RemoveAll(n.Dir()))
	if n.opt.Release != "" {
		file := filepath.Join(n.t.TempDir(), "backup")
		n.check(os.WriteFile(file, archive, 0o600))
		run(n.t, n.DataDir, Released(n.t, n.opt.Release), "restore", "--data", n.DataDir, file)
	} else {
		r, err := backup.NewReader(bytes.NewReader(archive))
		n.check(err)
		n.check(qmdir.Restore(n.DataDir, r, qmdir.RestoreOptions{Mode: r.DefaultMode(time.Now())}))
	}
	n.Start()
}

// Export saves the definitions. recreate stops and deletes the queue manager, and starts a new one with them.
func (n *Node) Export() (recreate func()) {
	n.t.Helper()
	script := filepath.Join(n.t.TempDir(), "export.mqsc")
	n.check(os.WriteFile(script, n.Request(http.MethodGet, "/qmgrd/export"), 0o600))
	return func() {
		n.t.Helper()
		n.Stop()
		time.Sleep(time.Second) // a QMID has the time in seconds
		n.check(os.RemoveAll(n.Dir()))
		_, err := qmdir.Create(n.t.Context(), qmdir.CreateOptions{DataDir: n.DataDir, Name: n.Name, SegmentSize: 1 << 20})
		n.check(err)
		n.opt.INI += "\nAutoConfig:\n   MQSCConfig=" + script + "\n"
		n.writeINI()
		n.Start()
		n.check(os.Truncate(script, 0)) // later starts keep later changes
	}
}

// ResetChannels restarts the channels that Channel has defined in both directions, with new sequence numbers.
func ResetChannels(a, b *Node) {
	a.t.Helper()
	for _, ends := range [][2]*Node{{a, b}, {b, a}} {
		from, name := ends[0], ends[0].Name+"."+ends[1].Name
		from.MQSC("STOP CHANNEL(%s) IGNSTATE(YES)", name)
		from.WaitFor("DISPLAY CHSTATUS("+name+")", "STATUS(STOPPED)")
		from.MQSC("RESET CHANNEL(%s)\nSTART CHANNEL(%[1]s)", name)
	}
}
