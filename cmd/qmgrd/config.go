package main

import (
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/adminsock"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/export"
	"github.com/qmgrd/qmgrd/internal/paths"
)

// dmpmqcfg and dspmqver: what a queue manager has and what this program is.

// dmpmqcfg prints all or a part of a queue manager as MQSC.
func (e *env) dmpmqcfg(args []string) error {
	p, err := e.parseMQ("dmpmqcfg", cfgFlags, args)
	if err != nil {
		return usageError(err)
	}
	if m, ok := p.flags["-m"]; ok {
		p.args = append(p.args, m)
	}
	o := export.Options{All: p.has("-a"), MQOnly: true, Export: p.flags["-x"], Type: p.flags["-t"], Name: p.flags["-n"],
		Format: p.flags["-o"]}
	if long, ok := authTypes[strings.ToLower(o.Type)]; ok {
		o.Type = strings.ToLower(long)
	}
	switch f := p.flags["-o"]; f {
	case "", "mqsc", "1line", "setmqaut":
	default:
		return usageError(fmt.Errorf("-o %s is not supported: use mqsc, 1line or setmqaut", f))
	}
	dir, qm, err := mqmName(p)
	if err != nil {
		return coded(err, dmpCodes)
	}
	cl, err := connect(dir, qm)
	if err != nil {
		return coded(err, dmpCodes)
	}
	script, err := cl.Export(e.ctx, o)
	var r *adminsock.Refusal
	switch {
	case errors.As(err, &r) && r.Status == http.StatusBadRequest:
		return usageError(r)
	case errors.As(err, &r):
		return err
	case err != nil:
		return coded(err, dmpCodes)
	}
	defer script.Close()
	return e.printScript(script)
}

// dmpCodes: 10 is a command that failed, 20 nothing done [?].
var dmpCodes = map[error]int{qmdir.ErrNoSuch: exitNothing, qmdir.ErrNotRunning: exitNothing, qmdir.ErrBadName: exitNothing}

// versionRow is a line of dspmqver, and its bit in -f.
type versionRow struct {
	bit         int
	name, value string
}

// versionRows are what qmgrd has of the vendor's list. Version is the command level's, because scripts compare it; Level is
// the version of qmgrd.
func versionRows() []versionRow {
	dir, _ := paths.DataDir("") // blank if there is none
	return []versionRow{{1, "Name", "qmgrd"}, {2, "Version", daemon.VRMF}, {4, "Level", daemon.Version},
		{8, "BuildType", "Production"}, {16, "Platform", "qmgrd for " + runtime.GOOS + " (" + runtime.GOARCH + ")"},
		{32, "Mode", strconv.Itoa(strconv.IntSize) + "-bit"}, {64, "O/S", runtime.GOOS},
		{512, "InstName", paths.InstallationName}, {256, "InstDesc", ""}, {2048, "Primary", "Yes"},
		{128, "InstPath", installPath(dir)}, {4096, "DataPath", dir}, {1024, "MaxCmdLevel", commandLevel()},
		{8192, "LicenseType", "Apache-2.0"}}
}

func commandLevel() string { return strings.ReplaceAll(strings.TrimSuffix(daemon.VRMF, ".0"), ".", "") }

func (e *env) dspmqver(args []string) error {
	p, err := e.parseMQ("dspmqver", verFlags, args)
	if err != nil {
		return usageError(err)
	}
	if len(p.args) > 0 {
		return usageError(fmt.Errorf("unexpected argument %q", p.args[0]))
	}
	bits := 0
	if v, ok := p.flags["-f"]; ok {
		known := 0
		for _, r := range versionRows() {
			known |= r.bit
		}
		if bits, err = strconv.Atoi(v); err != nil || bits <= 0 || bits&known == 0 {
			return usageError(fmt.Errorf("-f %s: specify the sum of the field numbers to display", v))
		}
	}
	for _, r := range versionRows() {
		switch {
		case bits != 0 && bits&r.bit == 0:
		case p.has("-b"):
			fmt.Fprintln(e.stdout, r.value)
		default:
			fmt.Fprintf(e.stdout, "%-12s %s\n", r.name+":", r.value)
		}
	}
	return nil
}
