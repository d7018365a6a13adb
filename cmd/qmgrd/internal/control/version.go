package control

import (
	"fmt"
	"runtime"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon"
)

// VersionCommand returns qmgrd version.
func VersionCommand(e *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "version", Short: "print version, platform and Go version", Args: cobra.NoArgs,
		Example: cli.Examples("qmgrd version"),
		RunE:    func(*cobra.Command, []string) error { return printVersion(e) }}
}

func printVersion(e *cli.Env) error {
	_, err := fmt.Fprintf(e.Stdout, "Name:     qmgrd\nVersion:  %s\nLevel:    %s\nPlatform: %s/%s\nGo:       %s\n",
		daemon.Version, daemon.VRMF, runtime.GOOS, runtime.GOARCH, strings.TrimPrefix(runtime.Version(), "go"))
	return err
}

// versionRow is a line of dspmqver, and its bit in -f.
type versionRow struct {
	bit         int
	name, value string
}

// versionRows are what qmgrd has of the vendor's list. Version is the command level's, because scripts compare it; Level is
// the version of qmgrd.
func versionRows(e *cli.Env) []versionRow {
	dir, _ := paths.DataDir("") // blank if there is none
	return []versionRow{{1, "Name", "qmgrd"}, {2, "Version", daemon.VRMF}, {4, "Level", daemon.Version},
		{8, "BuildType", "Production"}, {16, "Platform", "qmgrd for " + runtime.GOOS + " (" + runtime.GOARCH + ")"},
		{32, "Mode", strconv.Itoa(strconv.IntSize) + "-bit"}, {64, "O/S", runtime.GOOS},
		{512, "InstName", paths.InstallationName}, {256, "InstDesc", ""}, {2048, "Primary", "Yes"},
		{128, "InstPath", e.InstallPath(dir)}, {4096, "DataPath", paths.Prefix(dir)}, {1024, "MaxCmdLevel", commandLevel()},
		{8192, "LicenseType", "Apache-2.0"}}
}

func commandLevel() string { return strings.ReplaceAll(strings.TrimSuffix(daemon.VRMF, ".0"), ".", "") }

// Dspmqver is the MQ program dspmqver.
var Dspmqver = &cli.Program{
	Name: "dspmqver",
	Usage: "dspmqver [-a] [-b] [-f BITS]\n" +
		"BITS, added up: 1 name, 2 version, 4 level, 8 build type, 16 platform, 32 mode, 64 operating system,\n" +
		"128 installation path, 256 description, 512 installation name, 1024 command level, 2048 primary, 4096 data path, 8192 license",
	Flags: []cli.Flag{
		{Name: "-a"}, {Name: "-b"}, {Name: "-f", HasValue: true}, {Name: "-p", HasValue: true, Ignored: true}, {Name: "-i"},
		{Name: "-v"},
	},
	Run: dspmqver,
	Help: `Show the version.

Version is the IBM MQ version whose commands qmgrd follows, and Level is qmgrd's own.

Options:
  -f BITS     show only these fields
  -b          print the values without their names
  -a, -i, -v  accepted; all fields are shown by default

Examples:
  dspmqver -b -f 4`,
}

func dspmqver(e *cli.Env, p *cli.Parsed) (err error) {
	if len(p.Args) > 0 {
		return cli.UsageError(fmt.Errorf("unexpected argument %q", p.Args[0]))
	}
	bits := 0
	if v, ok := p.Flags["-f"]; ok {
		known := 0
		for _, r := range versionRows(e) {
			known |= r.bit
		}
		if bits, err = strconv.Atoi(v); err != nil || bits <= 0 || bits&known == 0 {
			return cli.UsageError(fmt.Errorf("-f %s: specify the sum of the field numbers to display", v))
		}
	}
	for _, r := range versionRows(e) {
		switch {
		case bits != 0 && bits&r.bit == 0:
		case p.Has("-b"):
			fmt.Fprintln(e.Stdout, r.value)
		default:
			fmt.Fprintf(e.Stdout, "%-12s %s\n", r.name+":", r.value)
		}
	}
	return nil
}
