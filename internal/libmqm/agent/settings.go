package agent

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/client"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/textfile"
)

// Settings that mqclient.ini has and the environment lacks, under names that no variable can have.
const (
	iniReconnect        = "=reconnect"
	iniReconnectTimeout = "=timeout"
)

const systemIni = "/var/mqm/mqclient.ini"

// iniKeys maps a stanza and key of mqclient.ini, in lower case, to the variable that overrides it.
var iniKeys = map[string]string{
	"channels.serverconnectionparms":      client.ServerVariable,
	"channels.channeldefinitiondirectory": "MQCHLLIB",
	"channels.channeldefinitionfile":      "MQCHLTAB",
	"channels.defrecon":                   iniReconnect,
	"channels.mqreconnecttimeout":         iniReconnectTimeout,
	"connection.applname":                 "MQAPPLNAME",
	"ssl.sslkeyrepository":                client.KeysVariable,
	"ssl.sslkeyrepositorypassword":        client.KeysPassword,
	"ssl.certificatelabel":                "MQCERTLABL",
	"ssl.certificatevalpolicy":            "MQCERTVPOL",
	"ssl.sslfipsrequired":                 "MQSSLFIPS",
	"ssl.encryptionpolicysuiteb":          "MQSUITEB",
	"ssl.sslcryptohardware":               "MQSSLCRYP",
	"ssl.sslkeyresetcount":                "MQSSLRESET",
}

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
	names := []string{cmp.Or(named, "mqclient.ini"), systemIni, filepath.Join(s.get("HOME"), "mqclient.ini")}
	if s.privileged {
		names = []string{systemIni}
	}
	for _, name := range names {
		name = s.path(name)
		if _, err := os.Stat(name); err != nil && named == "" {
			continue
		}
		content, err := textfile.ReadFile(name)
		if err != nil {
			return refusal(mqi.MQRC_ENVIRONMENT_ERROR, "%w", err)
		}
		return s.parseIni(name, content)
	}
	return nil
}

// parseIni lets the last of several lines with the same key count.
func (s *settings) parseIni(file, content string) error {
	found := map[string]string{}
	for _, line := range textfile.ScanINI(content, nil) { // a password may contain # or ;
		key := line.Stanza + "." + line.Key
		switch name := iniKeys[strings.ToLower(key)]; {
		case line.Kind == textfile.INIStanza:
		case line.Kind != textfile.INISetting, line.Stanza == "":
			return refusal(mqi.MQRC_ENVIRONMENT_ERROR, "%s:%d: expected a stanza, or a key and a value inside one", file, line.Number)
		case name == "":
			s.notices = append(s.notices, fmt.Sprintf("%s: %s has no effect", file, key))
		default:
			found[name] = line.Value
		}
	}
	for name, value := range found {
		s.setDefault(name, value)
	}
	return nil
}
