package main

import (
	"archive/tar"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func releaseWithEmptyPrograms(t *testing.T) *release {
	r := &release{source: "../..", out: t.TempDir(), scratch: t.TempDir(), version: "1.2.3", aliases: []string{"amqsputc"}}
	if err := os.Mkdir(filepath.Dir(r.binary("amd64", "qmgrd")), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{r.binary("amd64", "qmgrd"), r.binary("amd64", "runmqsc"), filepath.Join(r.out, notices)} {
		if err := os.WriteFile(name, nil, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

func TestImageIsTaggedWithItsVersion(t *testing.T) {
	r := releaseWithEmptyPrograms(t)
	if err := r.writeImage("amd64"); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{"index.json", "manifest.json"} {
		data, err := os.ReadFile(filepath.Join(r.scratch, "image-amd64", file))
		if err != nil || !strings.Contains(string(data), `qmgrd:1.2.3"`) || !strings.Contains(string(data), `qmgrd:latest"`) {
			t.Errorf("%s: %v: %s", file, err, data)
		}
	}
}

func TestImageHasTheLayoutOfIBMMQ(t *testing.T) {
	layer, err := releaseWithEmptyPrograms(t).rootLayer("amd64")
	if err != nil {
		t.Fatal(err)
	}
	data, err := layer.Uncompressed()
	if err != nil {
		t.Fatal(err)
	}
	defer data.Close()
	want := map[string]string{"opt/mqm/bin": "../../usr/bin", "opt/mqm/samp/": "", "opt/mqm/samp/bin": "../bin", "usr/bin/amqsputc": "qmgrd", "usr/bin/setmqenv": ""}
	for entries := tar.NewReader(data); len(want) > 0; {
		h, err := entries.Next()
		if err != nil {
			t.Fatalf("%v; missing or wrong: %v", err, want)
		}
		if want[h.Name] == h.Linkname {
			delete(want, h.Name)
		}
	}
}
