package main

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
	"github.com/goreleaser/nfpm/v2/rpm"
)

const mqiName = "qmgrd-mqi"

// buildMQI packages the C library, whose trees are in the output directory as ARCH-glibc and ARCH-musl.
func (r *release) buildMQI(architectures []string) error {
	for _, arch := range architectures {
		if err := errors.Join(r.writeMQIPackages(arch), r.writeMQIArchive(arch+"-glibc"), r.writeMQIArchive(arch+"-musl")); err != nil {
			return err
		}
	}
	return nil
}

// mqiContents lists a tree's files below prefix, and the licences below docs.
func (r *release) mqiContents(tree, prefix, docs string) ([]files.Content, error) {
	contents := []files.Content{
		r.file(filepath.Join(r.source, "LICENSE"), path.Join(docs, "copyright"), 0o644),
		r.file(filepath.Join(r.out, notices), path.Join(docs, notices), 0o644),
	}
	dir := filepath.Join(r.out, tree)
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		mode := fs.FileMode(0o644)
		if path.Dir(name) == "lib64" {
			mode = 0o755
		}
		contents = append(contents, r.file(filepath.Join(dir, name), path.Join(prefix, name), mode))
		return nil
	})
	return contents, err
}

func (r *release) writeMQIPackages(arch string) error {
	contents, err := r.mqiContents(arch+"-glibc", "/opt/mqm", "/usr/share/doc/"+mqiName)
	if err != nil {
		return err
	}
	contents = append(contents, r.file(filepath.Join(r.source, "packaging/qmgrd-mqi.conf"), "/etc/ld.so.conf.d/qmgrd-mqi.conf", 0o644))
	for _, format := range []struct {
		nfpm.Packager
		libc string
	}{{deb.Default, "libc6 (>= 2.28)"}, {rpm.DefaultRPM, "glibc >= 2.28"}} {
		info := r.packageInfo(mqiName, arch, "MQI library, headers and copybooks for programs that connect to qmgrd")
		info.Depends, info.Section = []string{format.libc, "grep"}, "libs"
		info.Scripts.PreInstall = filepath.Join(r.source, "packaging/scripts/mqi-preinstall")
		info.Scripts.PostInstall = filepath.Join(r.source, "packaging/scripts/mqi-ldconfig")
		info.Scripts.PostRemove = info.Scripts.PostInstall
		for _, c := range contents {
			info.Contents = append(info.Contents, &c)
		}
		if err := r.create(format.ConventionalFileName(info), func(w io.Writer) error { return format.Package(info, w) }); err != nil {
			return err
		}
	}
	return nil
}

// writeMQIArchive puts the tree in a directory of its own, so that unpacking it cannot overwrite IBM's files.
func (r *release) writeMQIArchive(tree string) error {
	contents, err := r.mqiContents(tree, mqiName, mqiName)
	if err != nil {
		return err
	}
	return r.create(mqiName+"_"+r.packageVersion()+"_"+tree+".tar.gz", func(w io.Writer) error {
		compressed := gzip.NewWriter(w)
		b := &tarBuilder{Writer: tar.NewWriter(compressed), time: r.time}
		for _, c := range contents {
			b.copy(c.Source, c.Destination, int64(c.FileInfo.Mode))
		}
		return errors.Join(b.close(), compressed.Close())
	})
}
