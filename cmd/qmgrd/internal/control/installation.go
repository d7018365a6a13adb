package control

// The commands that IBM's installers and container entry points run.

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
)

// Dspmqinst is the MQ program dspmqinst.
var Dspmqinst = &cli.Program{
	Name:  "dspmqinst",
	Usage: "dspmqinst [-n NAME] [-p PATH]",
	Flags: []cli.Flag{{Name: "-n", HasValue: true}, {Name: "-p", HasValue: true}},
	Run:   dspmqinst,
	Help: `Show the installation.

Options:
  -n NAME  its name, which is Installation1
  -p PATH  its directory

Exit codes:
  36  the arguments are invalid
  44  there is no such installation

Examples:
  dspmqinst`,
}

const exitNoInstallation = 44

// installation returns the path of the installation, if -n and -p name no other.
func installation(e *cli.Env, p *cli.Parsed) (string, error) {
	if len(p.Args) > 0 {
		return "", cli.UsageError(fmt.Errorf("unexpected argument %q", p.Args[0]))
	}
	if p.Has("-n") && !strings.EqualFold(p.Flags["-n"], paths.InstallationName) {
		return "", cli.WithCode(exitNoInstallation, fmt.Errorf("the only installation is %s, not %s", paths.InstallationName, p.Flags["-n"]))
	}
	if !p.Has("-p") {
		dir, _ := paths.DataDir("") // blank if there is none
		return e.InstallPath(dir), nil
	}
	if !cli.IsInstalledIn(p.Flags["-p"]) {
		return "", cli.WithCode(exitNoInstallation, fmt.Errorf("qmgrd is not installed in %s; run qmgrd links --prefix %[1]s", p.Flags["-p"]))
	}
	return filepath.Abs(p.Flags["-p"])
}

func dspmqinst(e *cli.Env, p *cli.Parsed) error {
	path, err := installation(e, p)
	if err != nil {
		return err
	}
	for _, row := range [][2]string{{"InstName", paths.InstallationName}, {"InstDesc", ""}, {"Identifier", "1"}, {"InstPath", path},
		{"Version", daemon.VRMF}, {"Primary", "Yes"}, {"State", "Available"}} {
		fmt.Fprintf(e.Stdout, "%-14s %s\n", row[0]+":", row[1])
	}
	return nil
}

// Setmqinst is the MQ program setmqinst.
var Setmqinst = &cli.Program{
	Name:  "setmqinst",
	Usage: "setmqinst -i [-n NAME] [-p PATH]",
	Flags: []cli.Flag{
		{Name: "-i"}, {Name: "-n", HasValue: true}, {Name: "-p", HasValue: true}, {Name: "-x", Ignored: true},
		{Name: "-d", HasValue: true, Ignored: true}, {Name: "-l", HasValue: true, Ignored: true}, {Name: "-e", HasValue: true, Ignored: true},
	},
	Run: setmqinst,
	Help: `Confirm the primary installation.

There is only one, so nothing changes. qmgrd links puts the commands in another directory.

Options:
  -i       ask for it to be the primary one
  -n NAME  its name, which is Installation1
  -p PATH  its directory

The exit codes are those of dspmqinst.

Examples:
  setmqinst -i -n Installation1`,
}

func setmqinst(e *cli.Env, p *cli.Parsed) error {
	path, err := installation(e, p)
	if err != nil {
		return err
	}
	if len(p.Flags) == 0 {
		return cli.UsageError(errors.New("specify -i"))
	}
	fmt.Fprintf(e.Stdout, "%s (%s) is always the primary installation; nothing was changed\n", paths.InstallationName, path)
	return nil
}

// Setmqm is the MQ program setmqm.
var Setmqm = &cli.Program{
	Name:  "setmqm",
	Usage: "setmqm -m QM -n NAME",
	Flags: []cli.Flag{{Name: "-m", HasValue: true}, {Name: "-n", HasValue: true}},
	Run:   setmqm,
	Help: `Confirm the installation of a queue manager.

There is only one, so nothing changes.

Options:
  -m QM    the queue manager
  -n NAME  the installation, which is Installation1

Exit codes:
  36  the arguments are invalid
  44  there is no such installation
  72  the queue manager does not exist

Examples:
  setmqm -m QM1 -n Installation1`,
}

func setmqm(e *cli.Env, p *cli.Parsed) error {
	qm := p.Flags["-m"]
	if qm == "" || !p.Has("-n") {
		return cli.UsageError(errors.New("specify -m QM and -n NAME"))
	}
	if _, err := installation(e, p); err != nil {
		return err
	}
	dir, err := paths.DataDir("")
	if err == nil {
		_, err = statuses(e, dir, []string{qm})
	}
	if err != nil {
		return cli.Coded(err, dspCodes)
	}
	fmt.Fprintf(e.Stdout, "queue manager %s always belongs to %s; nothing was changed\n", qm, paths.InstallationName)
	return nil
}

// Crtmqdir is the MQ program crtmqdir.
var Crtmqdir = &cli.Program{
	Name:  "crtmqdir",
	Usage: "crtmqdir [-f] [-a | -s]",
	Flags: []cli.Flag{{Name: "-f"}, {Name: "-a"}, {Name: "-s"}},
	Run:   createDataDir,
	Help: `Create the data directory.

After qmgrd setup-mqm, it also creates the other directories of /var/mqm.

Options:
  -a, -f, -s  accepted; whatever is missing is always created

Examples:
  crtmqdir -f -a`,
}

// Amqicdir is the MQ program amqicdir.
var Amqicdir = &cli.Program{
	Name:  "amqicdir",
	Usage: "amqicdir [-i] [-f]",
	Flags: []cli.Flag{{Name: "-i"}, {Name: "-f"}},
	Run:   createDataDir,
	Help: `Create the data directory, as crtmqdir does.

Options:
  -f, -i  accepted; whatever is missing is always created

Examples:
  amqicdir -i -f`,
}

func createDataDir(e *cli.Env, p *cli.Parsed) error {
	if len(p.Args) > 0 {
		return cli.UsageError(fmt.Errorf("unexpected argument %q", p.Args[0]))
	}
	dir, err := paths.DataDir("")
	if err != nil {
		return err
	}
	outcome := "was created"
	if _, err := os.Stat(dir); err == nil {
		outcome = "already exists"
	}
	if err := qmdir.CreateDataDir(dir); err != nil {
		return err
	}
	fmt.Fprintf(e.Stdout, "the data directory %s %s\n", dir, outcome)
	return nil
}
