package agent

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/client"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Settings that mqclient.ini has and the environment lacks, under names that no variable can have.
const (
	iniReconnect        = client.INIReconnect
	iniReconnectTimeout = client.INIReconnectTimeout
)

// settings are the program's surroundings at the time of one MQCONN.
type settings struct {
	program, directory string
	values             map[string]string
	notices            []string // for the program's standard error
	privileged         bool     // see dropEnvironment
}

// parseSettings reads the program's name, directory and variables, which NULs separate.
func parseSettings(b []byte) *settings {
	s := &settings{values: map[string]string{}}
	rest := string(b)
	s.program, rest, _ = strings.Cut(rest, "\x00")
	s.directory, rest, _ = strings.Cut(rest, "\x00")
	for variable := range strings.SplitSeq(rest, "\x00") {
		name, value, _ := strings.Cut(variable, "=")
		s.setDefault(name, value)
	}
	s.values["QMGRD_DATA"] = s.path(s.get("QMGRD_DATA"))
	return s
}

// dropEnvironment is for a program with more privileges than the user who started it. That user must not choose where the
// program sends its password, which certificates it trusts or which files it reads.
func (s *settings) dropEnvironment() {
	for _, name := range slices.Sorted(maps.Keys(s.values)) {
		if s.get(name) != "" && (strings.HasPrefix(name, "MQ") || strings.HasPrefix(name, "QMGRD_")) {
			s.notices = append(s.notices, fmt.Sprintf("the library ignores %q in a program with raised privileges", name))
		}
	}
	clear(s.values)
	s.privileged = true
}

func (s *settings) get(name string) string { return s.values[name] }

// keyword returns a setting whose case does not matter.
func (s *settings) keyword(name string) string {
	return strings.ToUpper(strings.TrimSpace(s.get(name)))
}

func (s *settings) setDefault(name, value string) { s.values[name] = cmp.Or(s.values[name], value) }

// path resolves a file name in the program's directory, which is not the agent's.
func (s *settings) path(name string) string {
	if name == "" || filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(s.directory, name)
}

// readIni adds the settings of the file that MQCLNTCF names, or else of the first mqclient.ini that exists.
func (s *settings) readIni() error {
	named := s.get("MQCLNTCF")
	names := client.INIFiles(s.get)
	if s.privileged {
		names = []string{client.SystemINI}
	}
	for _, name := range names {
		name = s.path(name)
		if _, err := os.Stat(name); err != nil && named == "" {
			continue
		}
		content, err := textfile.ReadFile(name, textfile.INIComment)
		if err != nil {
			return refusal(mqi.MQRC_ENVIRONMENT_ERROR, "%w", err)
		}
		return s.parseIni(name, content)
	}
	return nil
}

func (s *settings) parseIni(file, content string) error {
	found, notices, err := client.ParseINI(file, content)
	if err != nil {
		return refusal(mqi.MQRC_ENVIRONMENT_ERROR, "%w", err)
	}
	s.notices = append(s.notices, notices...)
	for name, value := range found {
		s.setDefault(name, value)
	}
	return nil
}
