// Package backup writes and reads the backup archive of a queue manager: a tar stream that starts with a manifest and
// is followed by its SHA-256 (docs/format/backup.md).
package backup

import (
	"archive/tar"
	"bufio"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"hash"
	"io"
	"time"
)

const (
	formatVersion = 1
	sparseVersion = 2 // the archive has sparse members
	manifestName  = "qmgrd-backup.json"
	bufferSize    = 256 << 10
)

// Manifest describes an archive.
type Manifest struct {
	Version      int       `json:"version"`
	QueueManager string    `json:"queueManager"`
	Created      time.Time `json:"created"`
	Bytes        int64     `json:"bytes"`                 // total size of the files
	GroupMember  bool      `json:"groupMember,omitempty"` // its queue-sharing group is not in the archive
	Stopped      bool      `json:"stopped,omitempty"`     // it has the latest data of a stopped queue manager
}

// file is a member of an archive. Its name is relative to the queue manager's directory.
type file struct {
	name string
	size int64
	open func() (io.ReadCloser, error)
}

func trailer(sum hash.Hash) string { return fmt.Sprintf("qmgrd-backup sha256 %x\n", sum.Sum(nil)) }

func writeArchive(w io.Writer, manifest Manifest, files []file) error {
	for _, f := range files {
		manifest.Bytes += f.size
	}
	encoded, err := json.Marshal(manifest)
	if err != nil {
		return err
	}
	out, sum := bufio.NewWriterSize(w, bufferSize), sha256.New()
	archive := tar.NewWriter(io.MultiWriter(out, sum))
	for _, f := range append([]file{memoryFile(manifestName, encoded)}, files...) {
		if err := writeMember(archive, f, manifest.Created); err != nil {
			return fmt.Errorf("%s: %w", f.name, err)
		}
	}
	if err := archive.Close(); err != nil {
		return err
	}
	if _, err := out.WriteString(trailer(sum)); err != nil {
		return err
	}
	return out.Flush()
}

func writeMember(archive *tar.Writer, f file, modified time.Time) error {
	in, err := f.open()
	if err != nil {
		return err
	}
	defer in.Close()
	if err := archive.WriteHeader(&tar.Header{Name: f.name, Size: f.size, Mode: 0o600, ModTime: modified}); err != nil {
		return err
	}
	_, err = io.CopyN(archive, in, f.size)
	return err
}
