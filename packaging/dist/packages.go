package main

import (
	"bytes"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
	"github.com/goreleaser/nfpm/v2/rpm"
)

const (
	docDir        = "/usr/share/doc/qmgrd/"
	zshCompletion = "/usr/share/zsh/vendor-completions/_qmgrd"
)

var (
	taggedVersion = regexp.MustCompile(`^v?(\d+\.\d+\.\d+)(?:-([a-z]+\.?\d+))?(?:-(.+))?$`)
	punctuation   = regexp.MustCompile(`[^0-9A-Za-z]+`)
)

// packageVersion turns the release's version into one that dpkg and rpm order correctly.
func (r *release) packageVersion() string {
	match := taggedVersion.FindStringSubmatch(r.version)
	if match == nil {
		return "0.0.0+" + r.time.Format("20060102150405.") + punctuation.ReplaceAllString(r.version, ".")
	}
	version := strings.TrimSuffix(match[1]+"~"+match[2], "~")
	return strings.TrimSuffix(version+"+"+punctuation.ReplaceAllString(match[3], "."), "+")
}

func (r *release) file(source, destination string, mode fs.FileMode) files.Content {
	return files.Content{Source: source, Destination: destination, FileInfo: &files.ContentFileInfo{Mode: mode, MTime: r.time}}
}

// sharedContents lists what the packages of all architectures install.
func (r *release) sharedContents() ([]files.Content, error) {
	generated, err := r.manuals()
	if err != nil {
		return nil, err
	}
	unit, err := os.ReadFile(filepath.Join(r.source, "packaging/systemd/qmgrd@.service"))
	if err != nil {
		return nil, err
	}
	generated["/lib/systemd/system/qmgrd@.service"] = bytes.ReplaceAll(unit, []byte("@PREFIX@"), []byte("/usr"))
	var contents []files.Content
	for destination, data := range generated {
		source := filepath.Join(r.scratch, filepath.Base(destination))
		if err := os.WriteFile(source, data, 0o644); err != nil {
			return nil, err
		}
		contents = append(contents, r.file(source, destination, 0o644))
	}
	for source, destination := range map[string]string{
		"packaging/systemd/qmgrd.sysusers":    "/usr/lib/sysusers.d/qmgrd.conf",
		"packaging/monitoring/alerts.yml":     "/usr/share/qmgrd/alerts.yml",
		"packaging/monitoring/dashboard.json": "/usr/share/qmgrd/dashboard.json",
		"LICENSE":                             docDir + "copyright",
		"README.md":                           docDir + "README.md",
		"ARCHITECTURE.md":                     docDir + "ARCHITECTURE.md",
		"CHANGELOG.md":                        docDir + "CHANGELOG.md",
	} {
		contents = append(contents, r.file(filepath.Join(r.source, source), destination, 0o644))
	}
	pages, err := r.pages()
	if err != nil {
		return nil, err
	}
	contents = append(contents, pages...)
	contents = append(contents, r.file(filepath.Join(r.out, notices), docDir+notices, 0o644))
	for _, name := range r.aliases {
		contents = append(contents, files.Content{Type: files.TypeSymlink, Source: "qmgrd", Destination: "/usr/bin/" + name})
	}
	return contents, nil
}

// pages lists the files of docs, without the Go source that embeds them.
func (r *release) pages() (contents []files.Content, err error) {
	err = fs.WalkDir(os.DirFS(r.source), "docs", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && filepath.Ext(name) != ".go" {
			contents = append(contents, r.file(filepath.Join(r.source, name), docDir+name, 0o644))
		}
		return err
	})
	return contents, err
}

func (r *release) packageInfo(name, arch, description string) *nfpm.Info {
	info := nfpm.WithDefaults(&nfpm.Info{Name: name, Arch: arch, Version: r.packageVersion(), VersionSchema: "none",
		Section: "net", Maintainer: "The qmgrd project", Description: description, Homepage: homepage, License: license, MTime: r.time})
	info.RPM.BuildHost = "localhost"
	return info
}

// rpmPaths maps Debian's locations to those of RPM distributions.
var rpmPaths = strings.NewReplacer("/lib/systemd/", "/usr/lib/systemd/", zshCompletion, "/usr/share/zsh/site-functions/_qmgrd")

func (r *release) writePackages(arch string, shared []files.Content) error {
	contents := append([]files.Content{
		r.file(r.binary(arch, "qmgrd"), "/usr/bin/qmgrd", 0o755),
		r.file(r.binary(arch, "runmqsc"), "/usr/bin/runmqsc", 0o755),
	}, shared...)
	for _, format := range []struct {
		nfpm.Packager
		useradd string // the package that provides it
		paths   *strings.Replacer
	}{{deb.Default, "passwd", strings.NewReplacer()}, {rpm.DefaultRPM, "/usr/sbin/useradd", rpmPaths}} {
		info := r.packageInfo("qmgrd", arch, summary)
		info.Depends = []string{format.useradd}
		info.Scripts.PostInstall = filepath.Join(r.source, "packaging/scripts/postinstall")
		info.Scripts.PreRemove = filepath.Join(r.source, "packaging/scripts/preremove")
		for _, c := range contents {
			c.Destination = format.paths.Replace(c.Destination)
			info.Contents = append(info.Contents, &c)
		}
		if err := r.create(format.ConventionalFileName(info), func(w io.Writer) error { return format.Package(info, w) }); err != nil {
			return err
		}
	}
	return nil
}
