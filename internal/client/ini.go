package client

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

// Settings that mqclient.ini has and the environment lacks, under names that no variable can have.
const (
	INIReconnect        = "=reconnect"
	INIReconnectTimeout = "=timeout"
)

// SystemINI is the mqclient.ini of all users.
const SystemINI = "/var/mqm/mqclient.ini"

// iniKeys maps a stanza and key of mqclient.ini, in lower case, to the variable that overrides it.
var iniKeys = map[string]string{
	"channels.serverconnectionparms":      ServerVariable,
	"channels.channeldefinitiondirectory": "MQCHLLIB",
	"channels.channeldefinitionfile":      "MQCHLTAB",
	"channels.defrecon":                   INIReconnect,
	"channels.mqreconnecttimeout":         INIReconnectTimeout,
	"connection.applname":                 "MQAPPLNAME",
	"ssl.sslkeyrepository":                KeysVariable,
	"ssl.sslkeyrepositorypassword":        KeysPassword,
	"ssl.certificatelabel":                "MQCERTLABL",
	"ssl.certificatevalpolicy":            "MQCERTVPOL",
	"ssl.sslfipsrequired":                 "MQSSLFIPS",
	"ssl.encryptionpolicysuiteb":          "MQSUITEB",
	"ssl.sslcryptohardware":               "MQSSLCRYP",
	"ssl.sslkeyresetcount":                "MQSSLRESET",
}

// INIFiles lists the places of mqclient.ini. The first that exists counts, and one that MQCLNTCF names must exist.
func INIFiles(env func(string) string) []string {
	return []string{cmp.Or(env("MQCLNTCF"), "mqclient.ini"), SystemINI, filepath.Join(env("HOME"), "mqclient.ini")}
}

// ParseINI returns the settings by the names of their variables. The last of several lines with the same key counts.
func ParseINI(file, content string) (found map[string]string, notices []string, err error) {
	found = map[string]string{}
	for _, line := range textfile.ScanINI(content, nil) { // a password may contain # or ;
		key := line.Stanza + "." + line.Key
		switch name := iniKeys[strings.ToLower(key)]; {
		case line.Kind == textfile.INIStanza:
		case line.Kind != textfile.INISetting, line.Stanza == "":
			return nil, nil, fmt.Errorf("%s:%d: expected a stanza, or a key and a value inside one", file, line.Number)
		case name == "":
			notices = append(notices, fmt.Sprintf("%s: %s has no effect", file, key))
		default:
			found[name] = line.Value
		}
	}
	return found, notices, nil
}

// WithINI returns an environment in which mqclient.ini supplies the variables that are not set.
func WithINI(env func(string) string) (func(string) string, error) {
	for _, name := range INIFiles(env) {
		if _, err := os.Stat(name); err != nil && env("MQCLNTCF") == "" {
			continue
		}
		content, err := textfile.ReadFile(name, textfile.INIComment)
		if err != nil {
			return nil, err
		}
		found, _, err := ParseINI(name, content)
		return func(variable string) string { return cmp.Or(env(variable), found[variable]) }, err
	}
	return env, nil
}
