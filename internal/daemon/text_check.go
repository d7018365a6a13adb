package daemon

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/load"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// TextWarnings names the files of a start that are not UTF-8, or have other line ends than LF or CRLF.
// It includes /etc/mqm, because it cannot know whether the next start reads that.
func TextWarnings(dataDir, qm string) (warnings []string) {
	p := &process{opt: Options{Container: true}, dir: paths.Dir(dataDir, qm)}
	cfg, err := config.Read(p.dir, p.opt.containerConfig()...)
	if err != nil {
		return []string{"the encoding of the start-up files was not checked: " + err.Error()}
	}
	warnings = cfg.Misencoded
	check := func(name string, comment *regexp.Regexp) {
		if warning := config.EncodingWarning(name, comment); warning != "" {
			warnings = append(warnings, warning)
		}
	}
	check(qmdir.UsersFile(p.dir), config.AnyComment)
	check(filepath.Join(p.dir, "service.env"), textfile.INIComment)
	check(cfg.KeyPasswordFile, nil)
	for _, place := range p.automaticScripts(&cfg) {
		scripts, err := load.ScriptsIn(place)
		if err != nil {
			warnings = append(warnings, "the start-up scripts were not checked: "+err.Error())
		}
		for _, name := range scripts {
			if err := checkScriptText(name, qm); err != nil {
				warnings = append(warnings, fmt.Sprintf("start-up script %s: %v", name, err))
			}
		}
	}
	return warnings
}

// checkCommands returns the first error of reading a script, or of check for one of its commands.
func checkCommands(script io.Reader, check func(*mqsc.Source) error) error {
	lines := mqsc.NewReader(script, nil)
	for {
		line, err := lines.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		for _, src := range line.Commands {
			if err := check(src); err != nil {
				return err
			}
		}
	}
}

// hasMisencodedRestriction reports whether a script has a command that may restrict access, and would fail for its encoding.
func hasMisencodedRestriction(script []byte, qm string) bool {
	if textfile.CheckLines(textfile.Normalize(script), nil) == nil { // the usual case, in which the start need not split the script twice
		return false
	}
	anyExists := func(objdef.Class, string) bool { return true }
	err := checkCommands(bytes.NewReader(script), func(src *mqsc.Source) error {
		if src.CheckForm() != nil && mayRestrictAccess(src, qm, anyExists) {
			return errGuessedScript
		}
		return nil
	})
	return errors.Is(err, errGuessedScript) // the run reports any other error
}

// withRestrictionsReadable returns an automatic script, decoded as in 0.9.0 if it could otherwise only stop the start or leave access open.
func (up *startup) withRestrictionsReadable(name string, f io.Reader) io.Reader {
	script, err := readIfRegular(name)
	if err != nil || !hasMisencodedRestriction(script, up.opt.Name) {
		return f
	}
	up.log.Warn().Str(obs.FieldAMQ, "AMQ8940E").Str("file", name).Msgf("%s: %v", name, errGuessedScript)
	return strings.NewReader(textfile.DecodeLegacy(script))
}

var errGuessedScript = errors.New("a command that may restrict access is not UTF-8 with LF or CRLF line ends, " +
	"so the script's encoding is guessed; convert it, for example with iconv -f WINDOWS-1252 -t UTF-8")

// readIfRegular returns nothing for a pipe, which can be read only once.
func readIfRegular(name string) ([]byte, error) {
	info, err := os.Stat(name)
	if err != nil || !info.Mode().IsRegular() {
		return nil, err
	}
	return os.ReadFile(name)
}

// checkScriptText names the first command of a script that will fail for its encoding, or for that of its ESQL.
func checkScriptText(name, qm string) error {
	script, err := readIfRegular(name)
	if err != nil {
		return err
	}
	if hasMisencodedRestriction(script, qm) {
		return errGuessedScript
	}
	withSources := mqsc.AttachSources(bytes.NewReader(script), paths.OpenBeside(name), func(error) {})
	return checkCommands(withSources, func(src *mqsc.Source) error {
		if err := checkCommandText(src); err != nil {
			n, _ := src.Place(0)
			return fmt.Errorf("the command on line %d will fail: %w", n, err)
		}
		return nil
	})
}

func checkCommandText(src *mqsc.Source) error {
	c, syntax := mqsc.ParseSource(src)
	if syntax != nil || c.Object != "ESQL" {
		return src.CheckForm()
	}
	file, _ := mqsc.UnescapeSource(command.ParamOf(c, "SOURCE")) // the start reports a wrong escape
	if err := esql.CheckForm(file); err != nil {
		return fmt.Errorf("ESQL(%s), %w", c.Name, err)
	}
	return nil
}
