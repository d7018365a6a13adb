package backup

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

const maxManifest = 64 << 10

var (
	errNotBackup = errors.New("not a qmgrd backup, or its start is damaged (a group backup needs qmgrd group restore)")
	errTruncated = errors.New("the backup is truncated")
	errDamaged   = errors.New("the backup is damaged")
)

// Reader reads an archive once, with Verify or Extract.
type Reader struct {
	Manifest
	// Progress, if set, is called as the files are read.
	Progress func(done, total int64)

	in      io.Reader
	sum     hash.Hash
	archive *tar.Reader
	done    int64
}

// NewReader reads the manifest of an archive, which may be compressed with gzip.
func NewReader(in io.Reader) (*Reader, error) {
	buffered := bufio.NewReaderSize(in, bufferSize)
	r := &Reader{in: buffered, sum: sha256.New()}
	magic, err := buffered.Peek(2)
	if bytes.Equal(magic, []byte{0x1f, 0x8b}) {
		r.in, err = gzip.NewReader(buffered)
	}
	if err != nil {
		return nil, explain(err)
	}
	r.archive = tar.NewReader(io.TeeReader(r.in, r.sum))
	header, err := r.archive.Next()
	if err != nil || header.Name != manifestName || header.Size > maxManifest || json.NewDecoder(r.archive).Decode(&r.Manifest) != nil {
		return nil, errNotBackup
	}
	if r.Version != formatVersion && r.Version != sparseVersion {
		return nil, fmt.Errorf("the backup has format version %d, and this program reads up to version %d", r.Version, sparseVersion)
	}
	if paths.ValidName(r.QueueManager) != nil {
		return nil, errNotBackup
	}
	return r, nil
}

func explain(err error) error {
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return errTruncated
	case errors.Is(err, tar.ErrHeader):
		return fmt.Errorf("%w: %v", errDamaged, err)
	}
	return err
}

// Verify reads the rest of the archive and checks its checksum.
func (r *Reader) Verify() error {
	return r.each(func(string, *layout) error { return r.copyMember(io.Discard, r.archive) })
}

// Extract writes the files to an empty directory and syncs them. After an error the caller must discard the directory.
func (r *Reader) Extract(dir string) error {
	if err := r.each(func(name string, l *layout) error { return r.extractMember(filepath.Join(dir, name), l) }); err != nil {
		return err
	}
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		return vfs.OS().SyncDir(path)
	})
}

func (r *Reader) each(consume func(name string, l *layout) error) error {
	for {
		header, err := r.archive.Next()
		switch {
		case err == io.EOF:
			return r.checkTrailer()
		case err != nil:
			return explain(err)
		case header.Typeflag != tar.TypeReg || !filepath.IsLocal(header.Name) || header.Size > r.Bytes-r.done:
			return fmt.Errorf("%w: unexpected member %.100q", errDamaged, header.Name)
		}
		name, l, err := r.readLayout(header)
		if err == nil {
			err = consume(name, l)
		}
		if err != nil {
			return explain(err)
		}
	}
}

func (r *Reader) checkTrailer() error {
	want := trailer(r.sum)
	got, err := io.ReadAll(io.LimitReader(r.in, int64(len(want))+1))
	switch {
	case err != nil:
		return explain(err)
	case len(got) < len(want):
		return errTruncated
	case string(got) != want:
		return fmt.Errorf("%w: the checksum does not match", errDamaged)
	}
	return nil
}

func (r *Reader) extractMember(path string, l *layout) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	out, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(r.copyRanges(out, l), out.Sync(), out.Close())
}

func (r *Reader) copyRanges(out *os.File, l *layout) error {
	w := vfs.SyncInSteps(out)
	for _, used := range l.used {
		if _, err := out.Seek(used.Offset, io.SeekStart); err != nil {
			return err
		}
		if err := r.copyMember(w, io.LimitReader(r.archive, used.Length)); err != nil {
			return err
		}
	}
	return out.Truncate(l.size)
}

func (r *Reader) copyMember(w io.Writer, from io.Reader) error {
	for {
		n, err := io.CopyN(w, from, 4<<20)
		if r.done += n; r.Progress != nil {
			r.Progress(r.done, r.Bytes)
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}
