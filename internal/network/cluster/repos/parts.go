package repos

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

const (
	partMagic     = "QCLR"
	formatVersion = 1
	partHeaderLen = 16
	// partDataLen lets a part and its transmission header fit the lowest MAXMSGL of a queue manager.
	partDataLen = 30_000
	// maxParts limits a message to 60 MB.
	maxParts = 2000
)

// Split cuts an encoded message into the bodies of MQ messages.
func Split(data []byte) ([][]byte, error) {
	count := (len(data) + partDataLen - 1) / partDataLen
	if count > maxParts {
		return nil, fmt.Errorf("repository message of %d bytes exceeds the limit of %d", len(data), maxParts*partDataLen)
	}
	var parts [][]byte
	for chunk := range slices.Chunk(data, partDataLen) {
		part := []byte(partMagic)
		for _, n := range []int{formatVersion, len(parts), count} {
			part = binary.BigEndian.AppendUint32(part, uint32(n))
		}
		parts = append(parts, append(part, chunk...))
	}
	return parts, nil
}

// Assembler joins the parts that arrive from one sender. The zero value is ready to use.
type Assembler struct {
	data []byte
	next uint32
}

// Add takes a part and returns the message if it is complete. Parts after a gap, as a restart causes, are ignored: the
// sender repeats a request that gets no reply.
func (a *Assembler) Add(part []byte) (*Message, error) {
	if len(part) < partHeaderLen || string(part[:len(partMagic)]) != partMagic {
		return nil, errors.New("not a qmgrd repository message")
	}
	be := binary.BigEndian
	version, index, count, data := be.Uint32(part[4:]), be.Uint32(part[8:]), be.Uint32(part[12:]), part[partHeaderLen:]
	switch {
	case version != formatVersion:
		return nil, fmt.Errorf("unsupported format version %d", version)
	case index >= count || count > maxParts || len(data) > partDataLen:
		return nil, fmt.Errorf("part %d of %d with %d bytes is out of range", index, count, len(data))
	case index != a.next:
		if *a = (Assembler{}); index != 0 {
			return nil, nil
		}
	}
	a.data = append(a.data, data...)
	if a.next++; a.next < count {
		return nil, nil
	}
	data, *a = a.data, Assembler{}
	return Decode(data)
}
