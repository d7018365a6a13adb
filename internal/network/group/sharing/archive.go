package sharing

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

// An archive is gzipped JSON: a header, then the definitions, then the messages in the order in which they were stored.
const (
	archiveKind   = "qmgrd group backup"
	archiveFormat = 1
	maxItem       = 160 << 20 // bytes of one line: the longest message in base64
)

// archivedTables are in the order in which they depend on each other.
var archivedTables = []Table{Structures, Queues, Definitions}

type archiveHeader struct {
	Kind   string
	Format int
	Group  string
}

// item is a definition, or a message of the queue Name.
type item struct {
	Table    Table
	Name     string
	Value    []byte
	ID       string `json:",omitempty"`
	Head     []byte `json:",omitempty"`
	Backouts int32  `json:",omitempty"`
}

func (i item) ref() backend.Ref { return backend.Ref{Queue: i.Name, ID: i.ID} }

// Counts are what was backed up or restored.
type Counts struct{ Definitions, Messages int }

// VerifyArchive reads a whole backup of a group.
func VerifyArchive(r io.Reader, group string) error {
	return readArchive(r, group, func(item) error { return nil })
}

func readArchive(r io.Reader, group string, use func(item) error) error {
	unzipped, err := gzip.NewReader(r)
	if err != nil {
		return fmt.Errorf("not a backup of a queue-sharing group: %w", err)
	}
	lines := bufio.NewScanner(unzipped)
	lines.Buffer(nil, maxItem)
	var header archiveHeader
	switch {
	case !lines.Scan() || json.Unmarshal(lines.Bytes(), &header) != nil || header.Kind != archiveKind:
		return errors.New("not a backup of a queue-sharing group")
	case header.Format != archiveFormat:
		return fmt.Errorf("the backup has format %d, and this qmgrd reads format %d", header.Format, archiveFormat)
	case header.Group != group:
		return fmt.Errorf("this is a backup of group %q, not of %s", header.Group, group)
	}
	for lines.Scan() {
		var next item
		if err = json.Unmarshal(lines.Bytes(), &next); err == nil && !next.valid() {
			err = errors.New("an entry is not valid")
		}
		if err != nil {
			break
		}
		if err := use(next); err != nil {
			return fmt.Errorf("%s: %w", next.Name, err)
		}
	}
	if err = cmp.Or(lines.Err(), err); err != nil {
		return fmt.Errorf("the backup is damaged: %w", err)
	}
	return nil
}

func (i item) valid() bool {
	if i.Table != messages {
		return slices.Contains(archivedTables, i.Table) && i.Name != "" && len(i.Value) > 0 && len(i.Value) <= MaxValue
	}
	if len(i.ID) < plainID || strings.Contains(i.ID, "/") || len(i.Head) > MaxHead {
		return false
	}
	sums := i.ID[plainID:]
	return sums == "" || sums == headSum(i.Name, i.ID[:plainID], i.Head, len(i.Value))+checksum(i.Value)
}
