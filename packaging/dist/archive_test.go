package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestArchiveUnpacksToTheProgramsOfItsPlatform(t *testing.T) {
	r := &release{source: "../..", out: t.TempDir(), version: "1.2.3"}
	built, unpacked := filepath.Join(r.out, "darwin-arm64"), t.TempDir()
	err := errors.Join(os.Mkdir(built, 0o755), os.WriteFile(filepath.Join(r.out, notices), nil, 0o644))
	for _, name := range []string{"qmgrd", "runmqsc"} {
		err = errors.Join(err, os.WriteFile(filepath.Join(built, name), []byte("#!/bin/sh\necho "+name), 0o644))
	}
	if err := errors.Join(err, r.writeArchive("darwin", "arm64")); err != nil {
		t.Fatal(err)
	}
	use := exec.Command("sh", "-ec", `tar -xzf "$0"; ./qmgrd; ./runmqsc; ls LICENSE `+notices, filepath.Join(r.out, "qmgrd_1.2.3_darwin_arm64.tar.gz"))
	use.Dir = unpacked
	if out, err := use.CombinedOutput(); err != nil || string(out) != "qmgrd\nrunmqsc\nLICENSE\n"+notices+"\n" {
		t.Errorf("%v: %s", err, out)
	}
	if err := r.writeArchive("linux", "arm64"); err == nil {
		t.Error("an archive was written without programs")
	}
}
