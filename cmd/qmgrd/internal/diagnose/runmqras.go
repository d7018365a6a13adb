package diagnose

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/cmd/internal/contexts"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

const noUpload = "qmgrd uploads nothing; attach the file to your report"

// Runmqras is the MQ program runmqras.
var Runmqras = &cli.Program{
	Name:  "runmqras",
	Usage: "runmqras [-qmlist QM,...] [-outputdir DIR] [-caseno CASE] [-section NAME,...] [-timeout SECONDS]",
	Flags: []cli.Flag{
		{Name: "-qmlist", HasValue: true}, {Name: "-outputdir", HasValue: true}, {Name: "-workdirectory", HasValue: true},
		{Name: "-caseno", HasValue: true}, {Name: "-section", HasValue: true}, {Name: "-timeout", HasValue: true},
		{Name: "-v", Ignored: true},
		{Name: "-zipfile", HasValue: true, Refused: "the file is a .tar.gz; name it with qmgrd support QM -o FILE"},
		{Name: "-ftp", HasValue: true, Refused: noUpload},
	},
	Run: runmqras,
	Help: `Collect a file for a bug report from each queue manager, as qmgrd support does.

Options:
  -qmlist QM,...      these queue managers, instead of all
  -outputdir DIR      write the files there, instead of in the current directory
  -workdirectory DIR  the same
  -caseno CASE        begin the names of the files with CASE
  -section NAME,...   default, defs and all are always collected; any other
                      section causes a warning
  -timeout SECONDS    wait at most this long for each step (default 10)

Examples:
  runmqras -qmlist QM1 -section defs -outputdir /tmp/report`,
}

var caseNumber = lazy.Regexp(`^\w[\w,.-]{0,39}$`)

func runmqras(e *cli.Env, p *cli.Parsed) error {
	limit, err := checkRunmqras(e, p)
	if err != nil {
		return cli.UsageError(err)
	}
	dir, err := paths.DataDir("")
	if err != nil {
		return cli.Coded(err, nil)
	}
	names := strings.Split(p.Flags["-qmlist"], ",")
	if !p.Has("-qmlist") {
		names, err = paths.List(dir)
	}
	if err == nil && len(names) == 0 {
		err = fmt.Errorf("there is no queue manager in %s", dir)
	}
	target := cmp.Or(p.Flags["-outputdir"], p.Flags["-workdirectory"], ".")
	if err == nil {
		err = os.MkdirAll(target, 0o700)
	}
	if err != nil {
		return cli.Coded(err, nil)
	}
	prefix := "runmqras_" + time.Now().Format("20060102_150405") + "_"
	if p.Has("-caseno") {
		prefix = p.Flags["-caseno"] + "-" + prefix
	}
	for _, qm := range names { // one failure does not keep the others from being collected
		err = errors.Join(err, writeSupport(e, dir, qm, filepath.Join(target, prefix+paths.Folder(qm)+".tar.gz"), limit))
	}
	return cli.Coded(err, cli.UnreachableCodes)
}

// checkRunmqras checks the arguments, warns of those that have no effect, and returns the time limit.
func checkRunmqras(e *cli.Env, p *cli.Parsed) (time.Duration, error) {
	if len(p.Args) > 0 {
		return 0, fmt.Errorf("unexpected argument %q; name queue managers with -qmlist", p.Args[0])
	}
	for qm := range strings.SplitSeq(p.Flags["-qmlist"], ",") {
		if contexts.Selects(qm) {
			return 0, paths.ValidName(qm)
		}
	}
	if p.Has("-caseno") && !caseNumber().MatchString(p.Flags["-caseno"]) {
		return 0, errors.New("-caseno takes up to 40 letters, digits, commas, periods and hyphens")
	}
	if p.Has("-outputdir") && p.Has("-workdirectory") {
		fmt.Fprintln(e.Stderr, "runmqras: option -workdirectory is ignored")
	}
	for section := range strings.SplitSeq(strings.ToLower(p.Flags["-section"]), ",") {
		if section != "" && section != "default" && section != "defs" && section != "all" {
			fmt.Fprintf(e.Stderr, "runmqras: section %s is ignored: qmgrd always collects the same contents\n", section)
		}
	}
	if p.Has("-timeout") {
		return api.ParseSupportTimeout(p.Flags["-timeout"])
	}
	return api.SupportTimeout, nil
}
