package crashfs

import "bytes"

// When Linux fails to write a page, it keeps the page readable and marks it clean. A later sync succeeds and writes nothing, so the
// data is lost with the power unless a program writes it again. Package errfs calls these methods when it fails a sync.

// FailSync makes later syncs skip the data that was written since the last one. The file's size is not affected.
func (f *file) FailSync() {
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	for i, w := range f.n.writes {
		if len(w.data) > 0 {
			f.n.writes[i] = write{off: w.off + int64(len(w.data)), grow: true}
		}
	}
}

// FailLastSync is Durable for a bbolt commit whose meta page reaches only the page cache.
func (d *FS) FailLastSync(name string, commit func() error) error {
	var metas []byte
	d.mu.Lock()
	n := d.now[name]
	if n != nil {
		metas = bytes.Clone(n.dur[:min(len(n.dur), 2*nativePage)])
	}
	d.mu.Unlock()
	if err := d.Durable(name, commit); err != nil || n == nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	copy(n.dur, metas)
	return nil
}
