package daemon

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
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
		scripts, err := config.FilesIn(place, ".mqsc")
		if err != nil {
			warnings = append(warnings, "the start-up scripts were not checked: "+err.Error())
		}
		for _, name := range scripts {
			if err := checkScriptText(name); err != nil {
				warnings = append(warnings, fmt.Sprintf("start-up script %s: %v", name, err))
			}
		}
	}
	return warnings
}

// checkScriptText names the first command of a script that will fail for its encoding, or for that of its ESQL.
func checkScriptText(name string) error {
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() { // a pipe can be read only once
		return err
	}
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	lines := mqsc.NewReader(mqsc.AttachSources(f, paths.OpenBeside(name), func(error) {}), nil)
	for {
		line, err := lines.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		for _, src := range line.Commands {
			if err := checkCommandText(src); err != nil {
				n, _ := src.Place(0)
				return fmt.Errorf("the command on line %d will fail: %w", n, err)
			}
		}
	}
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
