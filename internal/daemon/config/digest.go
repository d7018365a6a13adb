package config

import (
	"crypto/sha256"
	"fmt"
	"github.com/qmgrd/qmgrd/internal/mqsc/load"
	"os"
	"path/filepath"
)

// Digest identifies the contents of the files that Read parses. Their times would not do, because an NFS client caches them.
type Digest [sha256.Size]byte

// DigestOf takes the arguments of Read, and the IniConfig of its last result.
func DigestOf(dir, iniConfig string, overrides ...string) Digest {
	places := append([]string{filepath.Join(dir, FileName)}, overrides...)
	if iniConfig != "" {
		places = append(places, RelativeTo(dir, iniConfig))
	}
	sum := sha256.New()
	for _, place := range places {
		files, err := load.FilesIn(place, ".ini")
		fmt.Fprintln(sum, err)
		for _, name := range files {
			text, err := os.ReadFile(name)
			fmt.Fprintf(sum, "%q %v %d %s", name, err, len(text), text)
		}
	}
	return Digest(sum.Sum(nil))
}
