// Command dist turns the built programs into a .deb, an .rpm, an OCI image and plain archives, without a container engine.
// It is run by "make dist" and "make dist-mqi", and is a separate module so that its libraries stay out of the server's.
package main

import (
	"errors"
	"flag"
	"io"
	"log"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const (
	summary  = "Queue manager for unchanged IBM MQ clients and MQSC scripts"
	homepage = "https://github.com/qmgrd/qmgrd"
	license  = "Apache-2.0"
	notices  = "THIRD-PARTY-NOTICES" // in the output directory, from packaging/notices
)

// release holds what all outputs have in common.
type release struct {
	source, hostBin, out, version, systems string
	time                                   time.Time

	scratch string   // generated files
	aliases []string // MQ program names that link to qmgrd
}

func main() {
	log.SetFlags(0)
	var r release
	flag.StringVar(&r.source, "source", "../..", "root of the source tree")
	flag.StringVar(&r.hostBin, "bin", "../../bin", "programs that run on this machine")
	flag.StringVar(&r.out, "out", "../../dist", "output directory, which holds the programs in OS-ARCH")
	flag.StringVar(&r.version, "version", "dev", "version of the release, such as 1.2.3 or 1.2.3-rc1")
	flag.StringVar(&r.systems, "systems", "linux", "the values of GOOS that get an archive, separated by blanks")
	epoch := flag.Int64("time", time.Now().Unix(), "Unix time for all timestamps")
	mqi := flag.Bool("mqi", false, "package the C library instead of the server")
	flag.Parse()
	r.time = time.Unix(*epoch, 0).UTC()
	build := r.build
	if *mqi {
		build = r.buildMQI
	}
	if err := build(flag.Args()); err != nil {
		log.Fatal("dist: ", err)
	}
}

func (r *release) build(architectures []string) (err error) {
	if r.scratch, err = os.MkdirTemp("", "qmgrd-dist-"); err != nil {
		return err
	}
	defer os.RemoveAll(r.scratch)
	if err := r.findAliases(); err != nil {
		return err
	}
	shared, err := r.sharedContents()
	if err != nil {
		return err
	}
	for _, arch := range architectures {
		if err := errors.Join(r.writePackages(arch, shared), r.writeImage(arch)); err != nil {
			return err
		}
		for _, system := range strings.Fields(r.systems) {
			if err := r.writeArchive(system, arch); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *release) binary(arch, name string) string { return filepath.Join(r.out, "linux-"+arch, name) }

// create writes one output file, or removes it on failure.
func (r *release) create(name string, write func(io.Writer) error) error {
	f, err := os.Create(filepath.Join(r.out, name))
	if err != nil {
		return err
	}
	if err := errors.Join(write(f), f.Close()); err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	log.Print("wrote ", name)
	return nil
}
