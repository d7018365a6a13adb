package flowimport

import (
	"io"
	"os"
	"slices"

	loader "github.com/qmgrd/qmgrd/internal/mqsc/load"
)

// checkFiles is Check for paths that include the scripts.
func checkFiles(variables map[string]string, paths ...string) (Problems, int, error) {
	names := slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return !IsScript(path) })
	scripts, err := loader.Read(names, func(name string) (io.ReadCloser, error) { return os.Open(name) })
	if err != nil {
		return nil, 0, err
	}
	return Check(scripts, variables, slices.DeleteFunc(slices.Clone(paths), IsScript)...)
}
