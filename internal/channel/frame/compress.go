package frame

import (
	"bytes"
	"compress/zlib"
	"io"
	"sync"
)

// Compressors are pooled by level because each takes about a megabyte, which an idle channel should not hold.
var compressors [zlib.BestCompression + 1]sync.Pool

func compress(data []byte, level int) []byte {
	if level == 0 {
		return data
	}
	var out bytes.Buffer
	w, ok := compressors[level].Get().(*zlib.Writer)
	if !ok {
		w, _ = zlib.NewWriterLevel(nil, level) // every index of compressors is a valid level
	}
	defer compressors[level].Put(w)
	w.Reset(&out)
	if _, err := w.Write(data); err != nil || w.Close() != nil {
		return data
	}
	return out.Bytes()
}

// decompress returns at most limit+1 bytes, so that the caller can detect excess.
func decompress(data []byte, limit int) ([]byte, error) {
	r, err := zlib.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(r, int64(limit)+1))
}
