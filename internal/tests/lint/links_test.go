package lint

import (
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

var (
	fencedCode   = regexp.MustCompile("(?ms)^```.*?^```")
	inlineCode   = regexp.MustCompile("`[^`\n]*`")
	markdownLink = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading      = regexp.MustCompile(`(?m)^#+ +(.+)$`)
	namedPage    = regexp.MustCompile(`\bdocs/([a-z0-9/-]+\.md(?:#[a-z0-9-]+)?)|[^/a-z0-9-]([a-z0-9-]+\.md#[a-z0-9-]+)`)
	notInAnchor  = regexp.MustCompile(`[^\pL\pN _-]`)
)

// compatibilityProse holds parts of docs/compatibility.md. Their links are checked in that page.
const compatibilityProse = "internal/mqsc/attr/effects/prose"

// pageText returns a Markdown page without its fenced code.
func pageText(t *testing.T, tree fs.FS, page string) string {
	t.Helper()
	text, err := fs.ReadFile(tree, page)
	if err != nil {
		t.Fatal(err)
	}
	return fencedCode.ReplaceAllString(string(text), "")
}

func hasAnchor(text, anchor string) bool {
	return slices.ContainsFunc(heading.FindAllStringSubmatch(text, -1), func(m []string) bool {
		return strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-") == anchor
	})
}

// resolves reports whether a link leads to an existing file and heading. External links are not followed.
func resolves(t *testing.T, tree fs.FS, page, link string) bool {
	u, err := url.Parse(link)
	if err != nil || u.IsAbs() {
		return err == nil
	}
	if u.Path != "" {
		page = path.Join(path.Dir(page), u.Path)
	}
	if _, err := fs.Stat(tree, page); err != nil {
		return false
	}
	return u.Fragment == "" || hasAnchor(pageText(t, tree, page), u.Fragment)
}

// brokenPageNames checks the pages that a source file names, in help texts, messages and comments.
func brokenPageNames(t *testing.T, tree fs.FS, file string) (broken []string) {
	text := pageText(t, tree, file)
	if !strings.Contains(text, ".md") {
		return nil
	}
	for _, m := range namedPage.FindAllStringSubmatch(text, -1) {
		if link := m[1] + m[2]; !resolves(t, tree, "docs/README.md", link) {
			broken = append(broken, fmt.Sprintf("%s: %s", file, link))
		}
	}
	return broken
}

func brokenLinks(t *testing.T, tree fs.FS) (broken []string) {
	err := fs.WalkDir(tree, ".", func(page string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case page == compatibilityProse,
			d.IsDir() && slices.Contains([]string{".git", "bin", "dist", "node_modules", "target"}, d.Name()):
			return fs.SkipDir
		case !d.Type().IsRegular() || strings.HasSuffix(page, "_test.go"):
			return nil
		case path.Ext(page) != ".md":
			broken = append(broken, brokenPageNames(t, tree, page)...)
			return nil
		}
		for _, m := range markdownLink.FindAllStringSubmatch(inlineCode.ReplaceAllString(pageText(t, tree, page), ""), -1) {
			if !resolves(t, tree, page, m[1]) {
				broken = append(broken, fmt.Sprintf("%s: %s", page, m[1]))
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return broken
}

func TestLinksResolve(t *testing.T) {
	for _, link := range brokenLinks(t, os.DirFS(".")) {
		t.Errorf("broken link in %s", link)
	}
}

func TestLinkCheckFindsMissingFilesAndHeadings(t *testing.T) {
	got := brokenLinks(t, fstest.MapFS{
		"a.md":      {Data: []byte("# The `qm.ini` file\n```\n# comment\n```\n")},
		"docs/b.md": {Data: []byte("[x](../a.md#the-qmini-file) [x](a.md) [x](../a.md#comment) `[x](code)`")},
		"main.go":   {Data: []byte(`help("see docs/b.md, docs/c.md or b.md#gone")`)},
	})
	if want := []string{"docs/b.md: a.md", "docs/b.md: ../a.md#comment", "main.go: c.md", "main.go: b.md#gone"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestIndexLinksToEveryGuide(t *testing.T) {
	docs := os.DirFS("docs")
	index := pageText(t, docs, "README.md")
	pages, err := fs.Glob(docs, "*.md")
	if err != nil {
		t.Fatal(err)
	}
	reference, err := fs.Glob(docs, "reference/*.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range append(pages, reference...) {
		if page != "README.md" && !strings.Contains(index, "]("+page+")") {
			t.Errorf("docs/README.md has no link to %s", page)
		}
	}
}
