package main

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"io"
	"path/filepath"
)

// writeArchive packs the two programs and their licences, without a directory around them.
func (r *release) writeArchive(system, arch string) error {
	return r.create("qmgrd_"+r.version+"_"+system+"_"+arch+".tar.gz", func(w io.Writer) error {
		compressed := gzip.NewWriter(w)
		b := &tarBuilder{Writer: tar.NewWriter(compressed), time: r.time}
		for _, name := range []string{"qmgrd", "runmqsc"} {
			b.copy(filepath.Join(r.out, system+"-"+arch, name), name, 0o755)
		}
		b.copy(filepath.Join(r.source, "LICENSE"), "LICENSE", 0o644)
		b.copy(filepath.Join(r.out, notices), notices, 0o644)
		return errors.Join(b.close(), compressed.Close())
	})
}
