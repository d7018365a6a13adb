package main

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestPackageVersion(t *testing.T) {
	for described, want := range map[string]string{
		"v1.2.3": "1.2.3", "v1.2.3-rc.1": "1.2.3~rc.1", "v1.2.3-4-gabc-dirty": "1.2.3+4.gabc.dirty", "94ded9e": "0.0.0+19700101000000.94ded9e",
	} {
		if got := (&release{version: described, time: time.Unix(0, 0).UTC()}).packageVersion(); got != want {
			t.Errorf("%s became %s, want %s", described, got, want)
		}
	}
}

func TestDockerfileAgreesWithTheImage(t *testing.T) {
	dockerfile, err := os.ReadFile("../../Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	c := (&release{}).imageConfig()
	for _, want := range slices.Concat(c.Env, c.Cmd, c.Healthcheck.Test, slices.Collect(maps.Keys(c.ExposedPorts)), []string{c.User}) {
		if !strings.Contains(string(dockerfile), want) {
			t.Errorf("the Dockerfile lacks %s", want)
		}
	}
}

func TestHelpBecomesManSections(t *testing.T) {
	const help = "usage: crtmqm QM\n\nCreate one.\n\n.ini files.\n\nOptions:\n  -p PORT  listen\n           there\n\nMore.\n"
	const want = `.SH SYNOPSIS
.br
\&crtmqm QM
.SH DESCRIPTION
\&Create one.
.PP
\&.ini files.
.SH OPTIONS
.TP
.B \&\-p PORT
\&listen
\&there
.PP
\&More.
`
	if purpose, got := purposeOf(help), manSections(help); purpose != "create one" || got != want {
		t.Errorf("purpose %q, sections:\n%s", purpose, got)
	}
}

func TestEveryGroupOfCommandsGetsManPages(t *testing.T) {
	got := subcommandLines("Messaging Commands:\n  get\n  put\n\nAdditional Commands:\n  links\n\nFlags:\n  -h\n")
	if !slices.Equal(got, []string{"  get", "  put", "  links"}) {
		t.Errorf("got %q", got)
	}
}

func TestPackagesHaveTheManualWithoutGoSource(t *testing.T) {
	pages, err := (&release{source: "../.."}).pages()
	var names []string
	for _, page := range pages {
		names = append(names, strings.TrimPrefix(page.Destination, docDir))
	}
	if err != nil || !slices.Contains(names, "docs/internals/testing.md") || slices.Contains(names, "docs/embed.go") {
		t.Errorf("%v: %v", err, names)
	}
}
