package paths

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// OpenBeside returns a function that opens a file named in a script. It looks for a relative name in the script's
// directory, then in the working directory. script is empty for standard input.
func OpenBeside(script string) func(name string) (io.ReadCloser, error) {
	return func(name string) (io.ReadCloser, error) {
		if !filepath.IsAbs(name) {
			if f, err := os.Open(filepath.Join(filepath.Dir(script), name)); !errors.Is(err, fs.ErrNotExist) {
				return f, err
			}
		}
		return os.Open(name)
	}
}
