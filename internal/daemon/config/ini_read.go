package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/mqsc/load"
)

// urlUser matches the credentials in a URL.
var urlUser = regexp.MustCompile(`://.*@`)

// Read reads dir/qm.ini, then the files that its AutoConfig stanza names, then the *.ini of overrides. An unknown
// key is a warning, so that a file written for IBM MQ does not prevent a start; a known key with a bad value is an error.
func Read(dir string, overrides ...string) (Config, error) {
	var c Config
	c.Channels.LimitFastBatches = true
	if err := c.read(filepath.Join(dir, FileName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return c, err
	}
	if c.IniConfig != "" {
		overrides = append([]string{RelativeTo(dir, c.IniConfig)}, overrides...)
	}
	for _, place := range overrides {
		files, err := load.FilesIn(place, ".ini")
		if err != nil {
			return c, fmt.Errorf("automatic configuration: %w", err)
		}
		for _, name := range files {
			if err := c.read(name); err != nil {
				return c, err
			}
		}
	}
	c.warnOfNeedlessKeys()
	return c, nil
}

func RelativeTo(dir, name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(dir, name)
}

var (
	Comment = regexp.MustCompile(`[\s\p{Zs}]+[#;].*`)
	// AnyComment also matches a line that is only a comment.
	AnyComment = regexp.MustCompile(`(^|[\s\p{Zs}])[#;].*`)
	// iniStrayText is a remark without a comment sign, set off from the value by a wide gap.
	iniStrayText = regexp.MustCompile(`\S(\s{3}|\t)\s*\S`)
)

func (c *Config) read(file string) error {
	if warning := EncodingWarning(file, AnyComment); warning != "" {
		c.Misencoded, c.Warnings = append(c.Misencoded, warning), append(c.Warnings, warning)
	}
	seen := settingLines{}
	return ReadSettings(file, Comment, func(line textfile.INILine) error {
		c.warnOfRepeat(file, line, seen)
		n, stanza, key, val := line.Number, line.Stanza, line.Key, line.Value
		set, known := iniKeys[strings.ToLower(stanza+"."+key)]
		switch {
		case line.Kind == textfile.INIStanza && stanza != "":
			c.beginStanza(stanza)
			c.NativeHA.BeginStanza(stanza)
		case line.Kind != textfile.INISetting:
			return fmt.Errorf("%q is neither a stanza (Name:) nor Key=Value", urlUser.ReplaceAllString(trimSpace(line.Raw), "://***@"))
		case strings.EqualFold(stanza, "Variables"):
			c.addInsert(key, val)
		case c.setSecurityKey(stanza, key, val):
		case !known:
			c.ignoreKey(file, n, stanza, key)
		case strings.EqualFold(stanza, "OpenTelemetry"): // the exporter checks it, and does not stop the start
			return set(c, val)
		case strings.EqualFold(stanza, "AutoCluster"): // a fault in it does not stop the start
			if err := cmp.Or(set(c, val), checkIniValue(val)); err != nil {
				c.AutoCluster.Err = fmt.Errorf("%s:%d: %s: %w", file, n, key, err)
			}
		default:
			if err := cmp.Or(set(c, val), checkIniValue(val)); err != nil {
				return fmt.Errorf("%s: %w", key, err)
			}
		}
		return nil
	})
}

// EncodingWarning describes a file that loads only through textfile.DecodeLegacy. It returns "" for any other, also an unreadable one.
func EncodingWarning(file string, comment *regexp.Regexp) string {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() { // a pipe can be read only once
		return ""
	}
	data, _ := os.ReadFile(file)
	if err := textfile.CheckLines(textfile.Normalize(data), comment); err != nil {
		return fmt.Sprintf("%s: %v. Until then it is read as 0.9.0 read such a file, which may be wrong", file, err)
	}
	return ""
}

// IsKey reports whether Read knows a key. The keys of the Variables stanza are the user's own.
func IsKey(stanza, key string) bool {
	name := strings.ToLower(stanza + "." + key)
	return iniKeys[name] != nil || securityKeys[name] != nil
}

func checkIniValue(val string) error {
	if iniStrayText.MatchString(val) {
		return errors.New("text follows the value; start a comment with #")
	}
	if first, _ := utf8.DecodeRuneInString(val); first == '"' || first == '\'' || textfile.CheckQuotes(string(first)) != nil {
		return fmt.Errorf("write the value without the quote %c", first)
	}
	return nil
}

// ReadSettings calls each for the lines of a file that are not blank or comments, and adds the file and line to its error.
func ReadSettings(file string, trailing *regexp.Regexp, each func(textfile.INILine) error) error {
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	for _, line := range textfile.ScanINI(textfile.DecodeLegacy(data), trailing) {
		if textfile.HasSequenceNumber(line.Raw) && line.Raw[len(line.Raw)-9] == ' ' {
			err = errors.New("remove the sequence numbers in columns 73 to 80")
		} else {
			err = cmp.Or(textfile.CheckEncoding(trimSpace(line.Raw)), each(line))
		}
		if err != nil {
			return fmt.Errorf("%s:%d: %w", file, line.Number, err)
		}
	}
	return nil
}

func trimSpace(s string) string { return strings.TrimFunc(s, textfile.IsSpace) }
