package vfs

import "io"

// bytesPerSync takes a disk a few milliseconds.
const bytesPerSync = 1 << 20

// SyncWriter is a file that is written from start to end.
type SyncWriter interface {
	io.Writer
	Sync() error
}

// SyncInSteps returns a writer that syncs a long file as it grows. One sync at the end would hold up every commit on the same disk
// until the whole file is written. The caller still syncs the last part.
func SyncInSteps(f SyncWriter) io.Writer { return &stepWriter{f: f} }

type stepWriter struct {
	f        SyncWriter
	unsynced int
}

func (w *stepWriter) Write(p []byte) (written int, err error) {
	for written < len(p) && err == nil {
		var n int
		n, err = w.f.Write(p[written:min(len(p), written+bytesPerSync-w.unsynced)])
		if written, w.unsynced = written+n, w.unsynced+n; err == nil && w.unsynced == bytesPerSync {
			w.unsynced, err = 0, w.f.Sync()
		}
	}
	return written, err
}
