package replica

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// The identity file holds the member id, the term and the vote. It has two copies, which are overwritten in turn: a vote must be
// possible on a full disk, and must survive both a power cut and damage to one copy. It records its own vfs.Birth, which
// reveals a copy. Each start and stop replaces the file, so that an earlier copy is revealed even if it is written over the file.

// phase is the relation of a directory to the group.
type phase uint8

const (
	phaseNew        phase = iota + 1 // it has never had the group's data, and its store may be replaced
	phaseConverting                  // it has an ordinary store with data
	phaseMember                      // it has a replicated store
	phaseDiscarding                  // its store is being moved aside
	phaseRejoining                   // it has lost the group's data
	phaseLeaving                     // it is becoming an ordinary queue manager
)

type identity struct {
	phase      phase
	id, group  uint64
	term, vote uint64
	format     uint16 // the newest replication format that the group may use
	copied     bool   // the directory may be an old copy; see copied.go
}

const (
	identityName   = "replica.id"
	identityMagic  = "QMREPID1"
	identityLen    = 56 // magic | format u16 | phase u8 | copied u8 | id u64 | group u64 | term u64 | vote u64 | birth u64 | checksum u32
	identityStride = 4096
)

var (
	le         = binary.LittleEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)

	errIdentityDamaged = errors.New("both copies of the identity are damaged")
)

// randomID is never 0, nor one of the highest values, which Raft reserves.
func randomID() uint64 {
	var b [8]byte
	rand.Read(b[:])
	return le.Uint64(b[:])>>1 | 1
}

// withNewID returns the identity of a member that has never voted or acknowledged anything.
func (id identity) withNewID() identity {
	return identity{phase: id.phase, id: randomID(), group: id.group, format: id.format}
}

func (id identity) encode(birth uint64) []byte {
	b := append(le.AppendUint16([]byte(identityMagic), id.format), byte(id.phase), 0)
	if id.copied {
		b[11] = 1
	}
	for _, v := range []uint64{id.id, id.group, id.term, id.vote, birth} {
		b = le.AppendUint64(b, v)
	}
	return le.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// parseIdentity decodes the file. The first copy is written first, so it is never the older one.
func parseIdentity(file []byte, birth uint64) (identity, error) {
	for _, at := range []int{0, identityStride} {
		if len(file) < at+identityLen {
			break
		}
		b := file[at : at+identityLen]
		if string(b[:8]) != identityMagic || crc32.Checksum(b[:identityLen-4], castagnoli) != le.Uint32(b[identityLen-4:]) {
			continue
		}
		id := identity{phase: phase(b[10]), id: le.Uint64(b[12:]), group: le.Uint64(b[20:]), term: le.Uint64(b[28:]), vote: le.Uint64(b[36:]),
			format: le.Uint16(b[8:]), copied: b[11] != 0 || le.Uint64(b[44:]) != birth}
		if withoutPatches(id.format) > formatLinked || id.phase >= phaseNew && id.phase <= phaseLeaving && id.id != 0 {
			return id, nil
		}
	}
	return identity{}, errIdentityDamaged
}

// identityFile is the identity of one directory.
type identityFile struct {
	fs    vfs.FS
	dir   string
	reads uint16 // the newest format that the program reads
}

func (f identityFile) path() string { return filepath.Join(f.dir, identityName) }

func (f identityFile) read() (identity, error) {
	file, err := f.fs.OpenFile(f.path(), os.O_RDONLY, 0)
	if err != nil {
		return identity{}, err
	}
	defer file.Close()
	b := make([]byte, identityStride+identityLen)
	n, err := file.ReadAt(b, 0)
	if err != nil && err != io.EOF {
		return identity{}, err
	}
	birth, err := vfs.Birth(f.fs, f.path())
	if err != nil {
		return identity{}, err
	}
	id, err := parseIdentity(b[:n], birth)
	if err == nil {
		err = checkFormat(id.format, f.reads)
	}
	if err != nil {
		return id, fmt.Errorf("%s: %w", f.path(), err)
	}
	return id, nil
}

// write makes id durable.
func (f identityFile) write(id identity) error {
	err := f.writeTo(f.path(), 0, id)
	if errors.Is(err, fs.ErrNotExist) {
		err = f.create(id)
	}
	if err != nil {
		return fmt.Errorf("write the identity: %w", err)
	}
	return nil
}

// markCopied makes the directory count as a copy until it has caught up.
func (f identityFile) markCopied() error {
	id, err := f.read()
	if err != nil {
		return err
	}
	id.copied = true
	return f.write(id)
}

// renew is write with a new file, unless the disk has no space for one.
func (f identityFile) renew(id identity) error {
	if f.create(id) == nil {
		return nil
	}
	_ = f.fs.Remove(f.path() + ".new") // the next attempt truncates it
	return errors.Join(f.write(id), f.fs.SyncDir(f.dir))
}

func (f identityFile) create(id identity) error {
	err := f.writeTo(f.path()+".new", os.O_CREATE|os.O_TRUNC, id)
	if err == nil {
		err = f.fs.Rename(f.path()+".new", f.path())
	}
	if err == nil {
		err = f.fs.SyncDir(f.dir)
	}
	return err
}

func (f identityFile) writeTo(name string, flag int, id identity) error {
	file, err := f.fs.OpenFile(name, os.O_RDWR|flag, 0o600)
	if err != nil {
		return err
	}
	birth, err := vfs.Birth(f.fs, name)
	for _, at := range []int64{0, identityStride} {
		if err == nil {
			_, err = file.WriteAt(id.encode(birth), at)
		}
		if err == nil {
			err = file.Sync()
		}
	}
	return errors.Join(err, file.Close())
}
