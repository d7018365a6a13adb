package support

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
)

// maxRead is how much is read from the end of a file. For a log, it includes the files that rotation has renamed.
const maxRead = 2 << 20

var errOlderOmitted = fmt.Errorf("only the last %d MiB were read", maxRead>>20)

func fileParts(dir string, f *filter) []part {
	file := func(name, about string, write func(io.Writer, []byte) error, older ...string) part {
		return part{name: name, about: about, write: func(w io.Writer) error {
			text, err := readNewest(dir, append([]string{name}, older...))
			if len(text) == 0 {
				return err
			}
			return cmp.Or(write(w, text), err)
		}}
	}
	const logs = qmdir.ErrorsDir + "/"
	return []part{
		file(config.FileName, "the settings, without comments", writeINI),
		file(qmdir.StateName, "the last recorded start or end", f.writeJSON),
		file(logs+"AMQERR01.LOG", "the error log, as JSON lines", f.writeErrorLog, logs+"AMQERR02.LOG", logs+"AMQERR03.LOG"),
		file(logs+"qmgrd.log", "the log of a detached queue manager", f.writeLog, logs+"qmgrd.log.1", logs+"qmgrd.log.2"),
		file(logs+"qmgrd.out", "the stack traces of a detached queue manager's crash", func(w io.Writer, text []byte) error {
			return writeStacks(w, bytes.Split(text, []byte("\n")))
		}),
		file(logs+"changes.log", "the change log, without values", writeChanges, logs+"changes.log.1", logs+"changes.log.2",
			logs+"changes.log.3", logs+"app-changes.log", logs+"app-changes.log.1"),
	}
}

// readNewest returns the last lines of the files, which are named from the newest to the oldest.
func readNewest(dir string, names []string) (text []byte, err error) {
	for _, name := range names {
		older, cut, err := readEnd(filepath.Join(dir, name), int64(maxRead-len(text)))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return text, err
		}
		text = append(append(older, '\n'), text...)
		if cut {
			return text, errOlderOmitted
		}
	}
	if text == nil {
		return nil, errors.New("the file does not exist")
	}
	return text, nil
}

// readEnd returns the whole lines within the last limit bytes of a file.
func readEnd(name string, limit int64) (text []byte, cut bool, err error) {
	name, _, err = paths.FollowOwnLinks(name)
	if err != nil {
		return nil, false, err
	}
	file, err := os.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return nil, false, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return nil, false, err
	}
	if !info.Mode().IsRegular() {
		return nil, false, fmt.Errorf("%s is not a regular file", name)
	}
	size := max(0, min(limit, info.Size()))
	text, err = io.ReadAll(io.NewSectionReader(file, info.Size()-size, size))
	cut = size < info.Size()
	if cut {
		_, text, _ = bytes.Cut(text, []byte("\n"))
	}
	return text, cut, err
}

var iniWord = lazy.Regexp(`^\w{1,40}$`)

// writeINI gives the values of the keys that qmgrd reads. None of them holds a secret, except in a URL.
func writeINI(w io.Writer, text []byte) error {
	var out bytes.Buffer
	for _, line := range textfile.ScanINI(textfile.DecodeLegacy(text), config.Comment) {
		switch {
		case line.Kind == textfile.INIStanza && iniWord().MatchString(line.Stanza):
			fmt.Fprintf(&out, "%s:\n", line.Stanza)
		case line.Kind != textfile.INISetting || !iniWord().MatchString(line.Key) || strings.Trim(line.Value, "=") == "": // it may be base64
			fmt.Fprintf(&out, "   # line %d: %s\n", line.Number, withheld)
		case !config.IsKey(line.Stanza, line.Key), strings.EqualFold(line.Key, "Endpoint") && !strings.Contains(line.Value, "://"):
			fmt.Fprintf(&out, "   %s=%s\n", line.Key, withheld)
		default:
			fmt.Fprintf(&out, "   %s=%s\n", line.Key, withoutCredentials(line.Value))
		}
	}
	_, err := out.WriteTo(w)
	return err
}
