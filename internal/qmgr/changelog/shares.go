package changelog

import (
	"cmp"
	"path/filepath"
	"slices"
)

// The log has two shares, each with its own files, so that applications cannot push administrators' entries out.

// fileNames lists the files of the main share, newest first.
func fileNames(dir string) []string {
	return inDirectory(dir, "changes.log", "changes.log.1", "changes.log.2", "changes.log.3")
}

// applicationFileNames lists the files of the applications' share, newest first.
func applicationFileNames(dir string) []string {
	return inDirectory(dir, "app-changes.log", "app-changes.log.1")
}

func inDirectory(dir string, names ...string) (paths []string) {
	for _, name := range names {
		paths = append(paths, filepath.Join(dir, name))
	}
	return paths
}

// ofApplication reports whether an entry belongs to the applications' share. It does if an application has made the change, or if
// the queue manager has made it for one, as when a session expires or a trigger disables itself.
func (e *Entry) ofApplication() bool {
	return slices.Contains([]string{"MQSET", "MQOPEN", "MQCLOSE", "MQSUB", "MQTT"}, e.Origin) ||
		e.Origin == FromQueueManager && (e.Type == "QLOCAL" || e.Type == "SUB" || e.Type == "AUTHREC")
}

// readShares queries each share.
func readShares(dir string, q Query) (main, applications Page, err error) {
	if main, err = readFiles(fileNames(dir), q); err != nil {
		return main, applications, err
	}
	applications, err = readFiles(applicationFileNames(dir), q)
	return main, applications, err
}

// merge joins the entries of two shares in the order in which they were written. Those of one share keep their order, even if
// the clock was set back.
func merge(a, b []Entry) []Entry {
	merged := make([]Entry, 0, len(a)+len(b))
	for len(a) > 0 && len(b) > 0 {
		if cmp.Or(a[0].Time.Compare(b[0].Time), cmp.Compare(a[0].seq, b[0].seq)) <= 0 {
			merged, a = append(merged, a[0]), a[1:]
		} else {
			merged, b = append(merged, b[0]), b[1:]
		}
	}
	return append(append(merged, a...), b...)
}
