package packet

import "io"

// The buffer of a Reader follows the traffic, so that an idle connection holds little.
const (
	minBuffer = 512
	maxBuffer = 64 << 10
)

// Reader splits a stream into packets.
type Reader struct {
	Source io.Reader
	Max    int // the longest packet
	// Reserve, if set, is told how much memory a packet beyond the buffer is about to take, and 0 before the next packet is read.
	// The memory grows as the data arrives, so a declared length alone costs little.
	Reserve func(n int) error

	buf        []byte
	start, end int
	lastRead   int
	reserved   bool
}

// peek returns the lengths of the next packet's fixed header and body. header is 0 or -1 as from varint.
func (r *Reader) peek() (header, body int) {
	if r.end-r.start < 2 {
		return 0, 0
	}
	body, n := varint(r.buf[r.start+1 : r.end])
	if n <= 0 {
		return n, 0
	}
	return n + 1, body
}

// HasPacket reports whether Next would return a packet without reading.
func (r *Reader) HasPacket() bool {
	header, body := r.peek()
	return header > 0 && header+body <= r.end-r.start
}

// Next returns the next packet. Its error is an *Error or that of Source.
func (r *Reader) Next() (Raw, error) {
	r.Release()
	for {
		header, body := r.peek()
		switch size := header + body; {
		case header < 0:
			return Raw{}, Raw{Header: r.buf[r.start]}.malformed("its length has more than four bytes")
		case header == 0:
		case size > r.Max:
			return Raw{}, Errorf(TooLarge, "its %v packet of %d bytes exceeds the limit of %d", Type(r.buf[r.start]>>4), size, r.Max)
		case size <= r.end-r.start:
			p := Raw{Header: r.buf[r.start], Body: r.buf[r.start+header : r.start+size]}
			r.start += size
			return p, nil
		case size > maxBuffer:
			return r.readLarge(header, body)
		}
		if err := r.fill(header + body); err != nil {
			return Raw{}, err
		}
	}
}

// Release ends the reservation of the last packet.
func (r *Reader) Release() {
	if r.reserved {
		r.reserved = false
		_ = r.Reserve(0) // releasing cannot fail
	}
}

// fill reads once, into a buffer that can hold need bytes.
func (r *Reader) fill(need int) error {
	size, unread := len(r.buf), r.buf[r.start:r.end]
	switch {
	case r.end == size:
		size *= 4
	case len(unread) == 0 && r.lastRead < size/32:
		size /= 4
	}
	if size = min(max(size, need, minBuffer), maxBuffer); size != len(r.buf) {
		r.buf = make([]byte, size)
	}
	r.start, r.end = 0, copy(r.buf, unread)
	n, err := r.Source.Read(r.buf[r.end:])
	if r.end, r.lastRead = r.end+n, n; n > 0 {
		return nil
	}
	return err
}

func (r *Reader) readLarge(header, length int) (Raw, error) {
	p := Raw{Header: r.buf[r.start], Body: r.buf[r.start+header : r.end], Owned: true}
	r.buf, r.start, r.end = nil, 0, 0
	for size := maxBuffer; len(p.Body) < length; size *= 4 {
		size = min(size, length)
		if r.Reserve != nil {
			r.reserved = true
			if err := r.Reserve(size); err != nil {
				return Raw{}, err
			}
		}
		grown := make([]byte, size)
		if _, err := io.ReadFull(r.Source, grown[copy(grown, p.Body):]); err != nil {
			return Raw{}, err
		}
		p.Body = grown
	}
	return p, nil
}
