package main

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

const imageName = "qmgrd"

var notInTags = regexp.MustCompile(`[^\w.-]`)

// imageTags are latest, and the version, which the chart and the manifests name.
func (r *release) imageTags() []string {
	return []string{"latest", notInTags.ReplaceAllString(r.version, "_")}
}

// imageConfig must agree with the Dockerfile.
func (r *release) imageConfig() v1.Config {
	return v1.Config{
		User: "1001:0", Entrypoint: []string{"qmgrd"}, Cmd: []string{"start", "--dev"},
		Env:          []string{"PATH=/usr/bin", "QMGRD_DATA=/mnt/mqm", "MQ_QMGR_NAME=QM1", "MQ_ENABLE_EMBEDDED_WEB_SERVER=true"},
		ExposedPorts: map[string]struct{}{"1414/tcp": {}, "9157/tcp": {}, "9443/tcp": {}},
		Volumes:      map[string]struct{}{"/mnt/mqm": {}},
		Healthcheck:  &v1.HealthConfig{Test: []string{"CMD", "chkmqhealthy"}, Interval: 5 * time.Second, StartPeriod: 5 * time.Minute},
		Labels: map[string]string{
			"org.opencontainers.image.description": summary, "org.opencontainers.image.source": homepage,
			"org.opencontainers.image.licenses": license, "org.opencontainers.image.version": r.version,
		},
	}
}

// tarBuilder writes entries owned by root with one timestamp, and collects errors for close.
type tarBuilder struct {
	*tar.Writer
	time time.Time
	err  error
}

func (b *tarBuilder) entry(h tar.Header, data []byte) {
	h.ModTime, h.Size = b.time, int64(len(data))
	err := b.WriteHeader(&h)
	if err == nil {
		_, err = b.Write(data)
	}
	b.err = errors.Join(b.err, err)
}

func (b *tarBuilder) copy(source, name string, mode int64) {
	data, err := os.ReadFile(source)
	b.err = errors.Join(b.err, err)
	b.entry(tar.Header{Name: name, Mode: mode}, data)
}

func (b *tarBuilder) symlink(name, target string) {
	b.entry(tar.Header{Typeflag: tar.TypeSymlink, Name: name, Linkname: target, Mode: 0o777}, nil)
}

func (b *tarBuilder) close() error { return errors.Join(b.err, b.Close()) }

func (r *release) rootLayer(arch string) (v1.Layer, error) {
	var data bytes.Buffer
	b := &tarBuilder{Writer: tar.NewWriter(&data), time: r.time}
	for _, dir := range []string{"dev", "etc", "etc/mqm", "mnt", "opt", "opt/mqm", "opt/mqm/samp", "proc", "run", "usr", "usr/bin", "var"} {
		b.entry(tar.Header{Name: dir + "/", Mode: 0o755}, nil)
	}
	b.entry(tar.Header{Name: "mnt/mqm/", Mode: 0o1777}, nil) // a new volume inherits this, so any uid can use it
	b.copy(filepath.Join(r.source, "LICENSE"), "LICENSE", 0o644)
	b.copy(filepath.Join(r.out, notices), notices, 0o644)
	b.symlink("var/run", "../run")
	for _, name := range []string{"qmgrd", "runmqsc"} {
		b.copy(r.binary(arch, name), "usr/bin/"+name, 0o755)
	}
	for _, name := range r.aliases {
		b.symlink("usr/bin/"+name, "qmgrd")
	}
	b.symlink("opt/mqm/bin", "../../usr/bin")
	b.symlink("opt/mqm/samp/bin", "../bin")
	b.copy(filepath.Join(r.source, "cmd", "qmgrd", "setmqenv.sh"), "usr/bin/setmqenv", 0o644)
	if err := b.close(); err != nil {
		return nil, err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(data.Bytes())), nil }
	return tarball.LayerFromOpener(open, tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
}

func (r *release) image(arch string) (v1.Image, error) {
	layer, err := r.rootLayer(arch)
	if err != nil {
		return nil, err
	}
	base := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	base, err = mutate.ConfigFile(base, &v1.ConfigFile{OS: "linux", Architecture: arch, Created: v1.Time{Time: r.time},
		RootFS: v1.RootFS{Type: "layers"}, Config: r.imageConfig()})
	if err != nil {
		return nil, err
	}
	return mutate.AppendLayers(base, layer)
}

// writeImage writes an OCI image layout as a tar file.
func (r *release) writeImage(arch string) error {
	image, err := r.image(arch)
	if err != nil {
		return err
	}
	dir := filepath.Join(r.scratch, "image-"+arch)
	index, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	var names []string
	for _, tag := range r.imageTags() {
		name := imageName + ":" + tag
		names = append(names, name)
		err := index.AppendImage(image, layout.WithPlatform(v1.Platform{OS: "linux", Architecture: arch}), layout.WithAnnotations(
			map[string]string{"org.opencontainers.image.ref.name": tag, "io.containerd.image.name": "docker.io/library/" + name}))
		if err != nil {
			return err
		}
	}
	if err := writeDockerManifest(index, image, names); err != nil {
		return err
	}
	return r.create("qmgrd_"+r.packageVersion()+"_"+arch+".oci.tar", func(w io.Writer) error {
		b := &tarBuilder{Writer: tar.NewWriter(w), time: r.time}
		err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() {
				b.copy(filepath.Join(dir, name), name, 0o644)
			}
			return err
		})
		return errors.Join(err, b.close())
	})
}

// writeDockerManifest adds the file that docker load needs when it does not use containerd's image store.
func writeDockerManifest(index layout.Path, image v1.Image, names []string) error {
	manifest, err := image.Manifest()
	if err != nil {
		return err
	}
	const blobs = "blobs/sha256/"
	data, err := json.Marshal(tarball.Manifest{{Config: blobs + manifest.Config.Digest.Hex, RepoTags: names,
		Layers: []string{blobs + manifest.Layers[0].Digest.Hex}}})
	if err != nil {
		return err
	}
	return index.WriteFile("manifest.json", data, 0o644)
}
