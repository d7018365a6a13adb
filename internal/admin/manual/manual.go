// Package manual finds, searches and lays out the pages of the manual, for qmgrd help, runmqsc and the console.
// It parses a page only when that is asked for.
package manual

import (
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"
)

// Index is the name of the page that lists the others.
const Index = "index"

const indexFile = "README.md"

// Manual is a tree of Markdown files. It is safe for concurrent use.
type Manual struct {
	files    fs.FS
	sections func() []section // for Search
}

// New returns the manual in files, which are those of package docs.
func New(files fs.FS) *Manual {
	m := &Manual{files: files}
	m.sections = sync.OnceValue(m.readSections)
	return m
}

// Page is a page, or one of its sections.
type Page struct {
	Name   string `json:"name"` // such as channels or reference/channels#batches
	Title  string `json:"title"`
	Blocks []Node `json:"blocks"` // without the title
}

// Names lists the pages.
func (m *Manual) Names() (names []string) {
	for _, pattern := range []string{"*.md", "*/*.md"} {
		files, _ := fs.Glob(m.files, pattern) // the patterns are valid
		for _, file := range files {
			names = append(names, nameOf(file))
		}
	}
	return names
}

func nameOf(file string) string {
	if dir, isIndex := strings.CutSuffix(file, indexFile); isIndex {
		return dir + Index
	}
	return strings.TrimSuffix(file, ".md")
}

// find returns the file of a page. The name may lack its folder.
func (m *Manual) find(name string) (file string, source []byte, found bool) {
	files := []string{name + ".md", name + "/" + indexFile, "reference/" + name + ".md", "mqsc/" + name + ".md"}
	if dir, base := path.Split(name); slices.Contains([]string{Index, "manual", "readme"}, base) {
		files = []string{dir + indexFile}
	}
	for _, file := range files {
		if source, err := fs.ReadFile(m.files, file); err == nil {
			return file, source, true
		}
	}
	return "", nil, false
}

// Page returns a page, or with PAGE#ANCHOR a section with its subsections.
func (m *Manual) Page(name string) (*Page, bool) {
	name, anchor := locate(name)
	file, source, found := m.find(name)
	if !found {
		return nil, false
	}
	page := &Page{Name: nameOf(file), Blocks: m.parse(file, source)}
	if len(page.Blocks) > 0 && page.Blocks[0].level() == 1 {
		if anchor == page.Blocks[0].ID {
			anchor = ""
		}
		page.Title, page.Blocks = page.Blocks[0].plain(), page.Blocks[1:]
	}
	if anchor == "" {
		return page, true
	}
	start := slices.IndexFunc(page.Blocks, func(n Node) bool { return n.ID == anchor })
	if start < 0 {
		return nil, false
	}
	heading := page.Blocks[start]
	return &Page{page.Name + "#" + heading.ID, page.Title + ": " + heading.plain(), upTo(page.Blocks[start+1:], heading.level())}, true
}

// Introduction returns what a page says before its first section, without the title.
func (p *Page) Introduction() *Page { return &Page{Name: p.Name, Blocks: upTo(p.Blocks, maxLevel)} }

// upTo returns the blocks before the first heading of a level or above.
func upTo(blocks []Node, level int) []Node {
	if end := slices.IndexFunc(blocks, func(n Node) bool { return n.level() > 0 && n.level() <= level }); end >= 0 {
		return blocks[:end]
	}
	return blocks
}

// Figure returns the SVG drawing that an img node names.
func (m *Manual) Figure(name string) ([]byte, bool) {
	data, err := fs.ReadFile(m.files, name)
	return data, err == nil && path.Ext(name) == ".svg"
}
