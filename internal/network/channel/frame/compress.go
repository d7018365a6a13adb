package frame

import (
	"bytes"
	"compress/zlib"
	"io"
	"sync"
)

// Compressors are pooled by level because each takes about a megabyte, which an idle channel should not hold.
var compressors [zlib.BestCompression + 1]sync.Pool

// compress returns header and data as one stream, or data if that is no shorter.
func compress(header, data []byte, level int) []byte {
	if level == 0 {
		return data
	}
	out := make(fixedBuffer, 0, len(data))
	w, ok := compressors[level].Get().(*zlib.Writer)
	if !ok {
		w, _ = zlib.NewWriterLevel(nil, level) // every index of compressors is a valid level
	}
	defer compressors[level].Put(w)
	defer func() { out = nil }() // the pooled compressor still points to it
	w.Reset(&out)
	_, _ = w.Write(header) // the next write repeats an error
	if _, err := w.Write(data); err != nil || w.Close() != nil {
		return data
	}
	return out
}

// fixedBuffer is a writer that fails when its capacity is used up.
type fixedBuffer []byte

func (b *fixedBuffer) Write(p []byte) (int, error) {
	if len(p) > cap(*b)-len(*b) {
		return 0, io.ErrShortBuffer
	}
	*b = append(*b, p...)
	return len(p), nil
}

// maxRatio is the highest compression ratio that the format allows.
const maxRatio = 1032

// decompress returns at most limit+1 bytes, so that the caller can detect excess.
func decompress(data []byte, limit int) ([]byte, error) {
	r, err := zlib.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	out := bytes.NewBuffer(make([]byte, 0, min(int64(limit), maxRatio*int64(len(data)))+bytes.MinRead+1))
	_, err = out.ReadFrom(io.LimitReader(r, int64(limit)+1))
	return out.Bytes(), err
}
