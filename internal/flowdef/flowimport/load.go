package flowimport

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
)

// Limits on what one command reads.
const (
	maxFileSize     = 16 << 20
	maxTotalSize    = 256 << 20 // archives and the files unpacked from them
	maxEntries      = 100_000
	maxArchiveDepth = 4
	maxEntryName    = 1024
)

var (
	sourceTypes    = []string{".msgflow", ".subflow", ".esql", ".cmf"}
	supportTypes   = []string{".project", ".descriptor", ".policyxml"}
	mapTypes       = []string{".map", ".xsd", ".json"} // other tools use these extensions too
	libraryTypes   = []string{".appzip", ".libzip", ".shlibzip"}
	archiveTypes   = append([]string{".zip", ".bar"}, libraryTypes...)
	projectMarkers = []string{".project", "application.descriptor", "library.descriptor"}
)

// file is a loaded text file. The entries of an archive are named as if the archive were a folder.
type file struct {
	name     string
	text     string
	selected bool // asked for by the user, not only needed by something that was
	project  *project
	read     func() ([]byte, error) // if set, text is loaded on first use
}

// load reads a map or schema that turns out to be needed.
func (f *file) load() error {
	if f.read != nil {
		data, err := f.read()
		if err != nil {
			return err
		}
		f.text, f.read = textfile.Normalize(data), nil
	}
	return nil
}

func (f *file) start() Position { return Position{f.name, 1, 1} }

func extension(name string) string { return strings.ToLower(filepath.Ext(name)) }

func stem(name string) string { return strings.TrimSuffix(filepath.Base(name), filepath.Ext(name)) }

func hasType(name string, types ...string) bool { return slices.Contains(types, extension(name)) }

// relevant reports whether a file can matter to a flow. Names that start with "._" hold macOS metadata.
func relevant(name string) bool {
	base := filepath.Base(name)
	return !strings.HasPrefix(base, "._") && (hasType(name, sourceTypes...) || hasType(name, supportTypes...) || base == "broker.xml")
}

// workspace holds everything that was loaded.
type workspace struct {
	files     []*file
	byPath    map[string]*file    // by absolute path
	projects  map[string]*project // by folder
	flowFiles map[*file]*flowFile
	maps      map[*file]*mapModule
	mapNames  namer
	routes    map[routeKey]*routeTable
	responses responseQueues
	variables variableNames
	policies  map[string][]policy // by name
	compiler  esql.Compiler
	problems  Problems

	size, entries int
}

func newWorkspace() *workspace {
	return &workspace{maps: map[*file]*mapModule{}, mapNames: namer{}, policies: map[string][]policy{},
		routes: map[routeKey]*routeTable{}, responses: newResponseQueues(), variables: newVariableNames(),
		byPath: map[string]*file{}, projects: map[string]*project{}, flowFiles: map[*file]*flowFile{}}
}

// load reads paths, the projects that contain them, and the projects that those refer to.
func load(paths ...string) (*workspace, error) {
	w := newWorkspace()
	for _, step := range []func(string) error{w.loadSelected, w.loadSurroundings} {
		for _, path := range paths {
			if err := step(filepath.Clean(path)); err != nil {
				return nil, err
			}
		}
	}
	w.organize()
	return w, nil
}

func (w *workspace) loadSelected(path string) error {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return err
	case info.IsDir():
		return w.loadFolder(path, true, true)
	case hasType(path, sourceTypes...):
		return w.loadFile(path, true)
	case !hasType(path, archiveTypes...):
		return fmt.Errorf("%s: expected a folder or a .msgflow, .subflow, .esql, .zip or .bar file", path)
	}
	data, err := w.readFile(path, maxTotalSize)
	if err != nil {
		return err
	}
	return w.loadArchive(path, data, 1)
}

// loadSurroundings reads the project around a path or, for a file outside any project, the files beside it.
func (w *workspace) loadSurroundings(path string) error {
	if hasType(path, archiveTypes...) {
		return nil
	}
	for dir := path; absolute(dir) != filepath.Dir(absolute(dir)); dir = filepath.Join(dir, "..") {
		if isProject(dir) {
			return w.loadProject(dir, map[string]bool{})
		}
	}
	if hasType(path, sourceTypes...) {
		return w.loadFolder(filepath.Dir(path), false, false)
	}
	return nil
}

func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}

func isProject(dir string) bool {
	return slices.ContainsFunc(projectMarkers, func(marker string) bool {
		info, err := os.Stat(filepath.Join(dir, marker))
		return err == nil && !info.IsDir()
	})
}

// loadProject reads a project and, from the folders beside it, those it refers to.
func (w *workspace) loadProject(dir string, seen map[string]bool) error {
	if seen[dir] || !isProject(dir) {
		return nil
	}
	seen[dir] = true
	if err := w.loadFolder(dir, false, true); err != nil {
		return err
	}
	for _, reference := range w.projectAt(dir).references {
		name := reference.value()
		if name != filepath.Base(name) || !filepath.IsLocal(name) {
			continue
		}
		if err := w.loadProject(filepath.Join(dir, "..", name), seen); err != nil {
			return err
		}
	}
	return nil
}

func (w *workspace) loadFolder(dir string, selected, recursive bool) error {
	root := dir + string(filepath.Separator) // follows dir if it is a symbolic link
	return filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != root && (!recursive || strings.HasPrefix(d.Name(), ".")):
			return fs.SkipDir
		case !d.IsDir() && hasType(path, mapTypes...):
			w.addDeferred(path, func() ([]byte, error) { return w.readFile(path, maxFileSize) })
			return nil
		case d.IsDir() || !relevant(path):
			return nil
		}
		return w.loadFile(path, selected)
	})
}

func (w *workspace) loadFile(path string, selected bool) error {
	if w.byPath[absolute(path)] != nil {
		return nil
	}
	data, err := w.readFile(path, maxFileSize)
	if err == nil {
		w.add(path, data, selected)
	}
	return err
}

func (w *workspace) readFile(path string, limit int) ([]byte, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s: not a regular file", path)
	}
	r, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	return w.read(path, r, limit)
}

// read reads and closes r, within the limits.
func (w *workspace) read(name string, r io.ReadCloser, limit int) ([]byte, error) {
	defer r.Close()
	data, err := io.ReadAll(io.LimitReader(r, int64(min(limit, maxTotalSize-w.size))+1))
	w.size += len(data)
	w.entries++
	switch {
	case err != nil:
		return nil, fmt.Errorf("%q: %w", name, err)
	case len(data) > limit:
		return nil, fmt.Errorf("%q is larger than the limit of %d MiB", name, limit>>20)
	case w.size > maxTotalSize || w.entries > maxEntries:
		return nil, fmt.Errorf("%q: the input exceeds the limit of %d MiB or %d files", name, maxTotalSize>>20, maxEntries)
	}
	return data, nil
}

func (w *workspace) add(name string, data []byte, selected bool) *file {
	f := &file{name: name, text: textfile.Normalize(data), selected: selected}
	w.files, w.byPath[absolute(name)] = append(w.files, f), f
	if slices.Contains(projectMarkers, filepath.Base(name)) {
		w.projectAt(filepath.Dir(name)).describe(parseXML(f, &w.problems))
	}
	return f
}

// loadArchive reads an archive into memory. Nothing is unpacked to disk.
func (w *workspace) loadArchive(name string, data []byte, depth int) error {
	if depth > maxArchiveDepth {
		return fmt.Errorf("%q: archives are nested deeper than the limit of %d", name, maxArchiveDepth)
	}
	archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return fmt.Errorf("%q: %w", name, err)
	}
	w.projectAt(name).name = stem(name)
	// A BAR file beside flow sources is a build of them, and would import every flow twice.
	hasSources := slices.ContainsFunc(archive.File, func(f *zip.File) bool { return hasType(f.Name, ".msgflow") })
	for _, entry := range archive.File {
		path := strings.ReplaceAll(entry.Name, `\`, "/")
		switch {
		case strings.HasSuffix(path, "/"), strings.HasPrefix(path, "__MACOSX/"):
		case len(path) > maxEntryName:
			err = fmt.Errorf("%q: an entry's name is longer than the limit of %d bytes", name, maxEntryName)
		case !filepath.IsLocal(path):
			err = fmt.Errorf("%q: the entry %q points outside the archive", name, entry.Name)
		case hasType(path, mapTypes...):
			w.addDeferred(filepath.Join(name, path), func() ([]byte, error) { return w.readEntry(path, entry, maxFileSize) })
		case relevant(path), hasType(path, libraryTypes...), hasType(path, archiveTypes...) && !hasSources:
			err = w.loadEntry(filepath.Join(name, path), entry, depth)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (w *workspace) loadEntry(name string, entry *zip.File, depth int) error {
	nested, limit := hasType(name, archiveTypes...), maxFileSize
	if nested {
		limit = maxTotalSize
	}
	data, err := w.readEntry(name, entry, limit)
	switch {
	case err != nil:
		return err
	case nested:
		return w.loadArchive(name, data, depth+1)
	}
	w.add(name, data, true)
	return nil
}

func (w *workspace) readEntry(name string, entry *zip.File, limit int) ([]byte, error) {
	r, err := entry.Open()
	if err != nil {
		return nil, fmt.Errorf("%q: %w", name, err)
	}
	return w.read(name, r, limit)
}

func (w *workspace) addDeferred(name string, read func() ([]byte, error)) {
	if w.byPath[absolute(name)] == nil && len(w.files) < maxEntries {
		w.add(name, nil, false).read = read
	}
}
