// Package load reads MQSC scripts from files and folders, and replaces their variables. It serves the start of a queue manager, apply, diff
// and the flow commands, so that the same files give all of them the same commands.
package load

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// MaxSize limits the total size of the scripts that are read together.
const MaxSize = 128 << 20

// ErrTooLarge says that the scripts exceed their limit.
var ErrTooLarge = fmt.Errorf("the scripts are larger than %d MiB", MaxSize>>20)

// Script is the text of one file.
type Script struct {
	Name string
	Text []byte
}

// Variables are those of --var and --var-file. The names are in upper case.
type Variables struct {
	Values   map[string]string
	Assigned []string // the names of --var, which the scripts must use
}

// ValuesOrNone returns nil if v is nil.
func (v *Variables) ValuesOrNone() map[string]string {
	if v == nil {
		return nil
	}
	return v.Values
}

// FilesIn returns place unless it is a directory, and otherwise its files with the extension, in any case, in name order. Hidden files,
// such as the ._NAME that macOS adds, are skipped.
func FilesIn(place, ext string) ([]string, error) {
	if st, err := os.Stat(place); err != nil || !st.IsDir() {
		return []string{place}, err
	}
	list, err := os.ReadDir(place)
	var files []string
	for _, e := range list {
		if name := e.Name(); !e.IsDir() && name[0] != '.' && strings.EqualFold(filepath.Ext(name), ext) {
			files = append(files, filepath.Join(place, name))
		}
	}
	return files, err
}

// ScriptsIn is FilesIn for MQSC scripts.
func ScriptsIn(place string) ([]string, error) { return FilesIn(place, ".mqsc") }

// IsFolder reports whether a name is that of a directory.
func IsFolder(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}

// Read reads scripts. A folder stands for its *.mqsc files, and must have one. open is called for each file, and for each name that is no
// folder.
func Read(places []string, open func(name string) (io.ReadCloser, error)) (scripts []Script, err error) {
	room := MaxSize
	for _, place := range places {
		names, err := namesOf(place)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			text, err := readFile(name, room, open)
			if err != nil {
				return nil, err
			}
			scripts, room = append(scripts, Script{name, text}), room-len(text)
		}
	}
	return scripts, nil
}

func namesOf(place string) ([]string, error) {
	if !IsFolder(place) {
		return []string{place}, nil
	}
	names, err := ScriptsIn(place)
	if err == nil && len(names) == 0 {
		err = fmt.Errorf("%s: the directory has no *.mqsc file", place)
	}
	return names, err
}

func readFile(name string, room int, open func(string) (io.ReadCloser, error)) ([]byte, error) {
	in, err := open(name)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	return ReadAtMost(in, name, room)
}

// ReadAtMost returns ErrTooLarge if there are more than room bytes. Its errors begin with name.
func ReadAtMost(in io.Reader, name string, room int) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(in, int64(room)+1))
	if len(text) > room {
		err = ErrTooLarge
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}

// Expand passes a script through, with its variables replaced, and with the files that it names in SRCFILE. Those are beside the file
// with the given name. report is told of one that cannot be read; its command then has a syntax error.
func Expand(name string, script io.Reader, values map[string]string, report func(error)) io.Reader {
	return mqsc.AttachSources(mqsc.Substitute(script, values), paths.OpenBeside(name), report)
}

// CheckUsed refuses a --var that no script uses, because one of the two has a mistyped name.
func CheckUsed(scripts []Script, assigned []string) error {
	unused := slices.Sorted(slices.Values(assigned))
	for _, script := range scripts {
		if len(unused) == 0 {
			break
		}
		used, err := mqsc.Variables(bytes.NewReader(script.Text))
		if err != nil {
			return fmt.Errorf("%s: %w", script.Name, err)
		}
		unused = slices.DeleteFunc(unused, func(name string) bool { return used[name] })
	}
	if len(unused) > 0 {
		return fmt.Errorf("--var %s: no file uses +%[1]s+; correct the name, or leave it out", unused[0])
	}
	return nil
}
