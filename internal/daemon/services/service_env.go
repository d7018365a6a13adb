package services

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// environment returns the variables that service programs get: QMGRD_DATA, so that they find this queue manager, then
// service.env of the data directory, then that of the queue manager.
func (h *Host) environment() (map[string]string, error) {
	env := map[string]string{"QMGRD_DATA": filepath.Dir(h.dir)}
	for _, dir := range slices.Compact([]string{h.dataPath(), filepath.Dir(h.dir), h.dir}) {
		err := config.ReadSettings(filepath.Join(dir, "service.env"), nil, func(line textfile.INILine) error {
			if line.Kind != textfile.INISetting {
				return errors.New("NAME=value is expected")
			}
			env[line.Key] = line.Value
			return nil
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return env, nil
}

var qmgrsBelowDataPath = regexp.MustCompile(`\+MQ_DATA_PATH\+/*qmgrs/`)

// replaceInserts replaces the inserts that the core does not know. Unknown ones stay as they are.
func (h *Host) replaceInserts(text, service string, env map[string]string) string {
	// IBM MQ keeps queue managers in qmgrs below the data path. A directory of that name that the site has created still applies.
	if _, err := os.Stat(filepath.Join(h.dataPath(), "qmgrs", filepath.Base(h.dir))); err != nil {
		text = qmgrsBelowDataPath.ReplaceAllLiteralString(text, "+MQ_DATA_PATH+/")
	}
	return attr.ReplaceInserts(text, func(word string) (string, bool) {
		switch {
		case word == "MQ_SERVICE_NAME":
			return service, true
		case word == "MQ_DATA_PATH":
			return h.dataPath(), true
		case word == "MQ_INSTALL_PATH" && h.InstallPath != nil:
			return h.InstallPath() + "/", true
		}
		value, ok := env[word]
		return value, ok
	})
}

// dataPath is +MQ_DATA_PATH+, which also has the service.env of all queue managers.
func (h *Host) dataPath() string { return paths.Prefix(filepath.Dir(h.dir)) }
