package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/paths"
)

// program is what qmgrd does when it is called by an MQ program's name.
type program struct {
	run func(e *env, args []string) error
}

// programs are the names; qmgrd links makes a link for each.
var programs = map[string]program{
	"crtmqm":       {(*env).crtmqm},
	"strmqm":       {(*env).strmqm},
	"endmqm":       {(*env).endmqm},
	"dspmq":        {(*env).dspmq},
	"dltmqm":       {(*env).dltmqm},
	"dmpmqcfg":     {(*env).dmpmqcfg},
	"dmpmqmsg":     {(*env).dmpmqmsg},
	"dspmqver":     {(*env).dspmqver},
	"setmqaut":     {(*env).setmqaut},
	"dspmqaut":     {(*env).dspmqaut},
	"amqsput":      {(*env).amqsput},
	"amqsget":      {(*env).amqsget},
	"amqsbcg":      {(*env).amqsbcg},
	"amqsputc":     {(*env).amqsputc},
	"amqsgetc":     {(*env).amqsgetc},
	"amqsbcgc":     {(*env).amqsbcgc},
	"amqsevt":      {(*env).amqsevt},
	"amqsmon":      {(*env).amqsmon},
	"amqspub":      {(*env).amqspub},
	"amqsstop":     {(*env).amqsstop},
	"amqssub":      {(*env).amqssub},
	"chkmqready":   {(*env).chkmqready},
	"chkmqhealthy": {(*env).chkmqhealthy},
	"chkmqstarted": {(*env).chkmqstarted},
	"runmqtmc":     {(*env).runmqtmc},
	"runmqtrm":     {(*env).runmqtrm},
	"runmqdlq":     {(*env).runmqdlq},
	"dspmqtrn":     {(*env).dspmqtrn},
	"rsvmqtrn":     {(*env).rsvmqtrn},
	"strmqcsv":     {(*env).strmqcsv},
	"endmqcsv":     {(*env).endmqcsv},
	"dspmqcsv":     {(*env).dspmqcsv},
	"runmqserver":  {(*env).runmqserver},
	"runmqchl":     {(*env).runmqchl},
	"runmqlsr":     {(*env).runmqlsr},
	"endmqlsr":     {(*env).endmqlsr},
	"dspmqrte":     {(*env).dspmqrte},
	"mqrc":         {(*env).mqrc},
}

func (e *env) linksCmd() *cobra.Command {
	var prefix bool
	cmd := &cobra.Command{Use: "links DIR", Short: "create links named after the MQ commands in a directory",
		Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if prefix {
				return e.linkPrefix(args[0])
			}
			return e.links(args[0])
		}}
	cmd.Flags().BoolVar(&prefix, "prefix", false, "create the layout of /opt/mqm in DIR: bin with setmqenv, and samp/bin")
	return cmd
}

// links replaces only what is a link to a qmgrd: a real crtmqm stays.
func (e *env) links(dir string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	names := make([]string, 0, len(usages))
	for n := range usages { // not programs, whose initialization depends on this function
		names = append(names, n)
	}
	sort.Strings(names)
	to := map[string]string{}
	for _, n := range names {
		to[n] = self
	}
	if tool := filepath.Join(filepath.Dir(self), "runmqsc"); filepath.Dir(self) != filepath.Clean(dir) {
		if _, err := os.Stat(tool); err == nil && !isRegular(filepath.Join(dir, "runmqsc")) { // it is a program of its own, built beside this one
			names = append(names, "runmqsc")
			to["runmqsc"] = tool
		}
	}
	for _, n := range names {
		self, link := to[n], filepath.Join(dir, n)
		old, err := os.Readlink(link)
		switch {
		case err == nil && old == self:
			continue
		case err == nil && filepath.Base(old) == filepath.Base(self):
			err = os.Remove(link)
		case errors.Is(err, os.ErrNotExist):
			err = nil
		default:
			err = fmt.Errorf("%s exists and is not a link to qmgrd; it was not changed", link)
		}
		if err == nil {
			err = os.Symlink(self, link)
		}
		if err != nil {
			return err
		}
	}
	fmt.Fprintf(e.stdout, "%d links to %s created in %s\n", len(names), self, dir)
	return nil
}

func isRegular(name string) bool {
	st, err := os.Lstat(name)
	return err == nil && st.Mode().IsRegular()
}

// installPath returns a directory whose bin holds the MQ names: the prefix of this program if qmgrd links was run there,
// else .install in the data directory, where the links are created on demand.
func installPath(dataDir string) string {
	self, _ := os.Executable() // without it, neither place is verified below
	prefix, private := filepath.Dir(filepath.Dir(self)), filepath.Join(dataDir, ".install")
	linked := func(dir string) bool {
		target, err := filepath.EvalSymlinks(filepath.Join(dir, "bin", "amqsstop"))
		return err == nil && target == self
	}
	if linked(prefix) {
		return prefix
	}
	// Only the owner creates it: a directory made by root could not be updated by the queue manager.
	var st syscall.Stat_t
	if syscall.Stat(dataDir, &st) == nil && (os.Getuid() != 0 || st.Uid == 0) {
		_ = (&env{stdout: io.Discard}).links(filepath.Join(private, "bin")) // checked next
	}
	if linked(private) {
		return private
	}
	return prefix
}

// mqFlag is a flag of an MQ program.
type mqFlag struct {
	name  string // with its dash; a final "=" means that a value follows
	inert bool   // taken for the sake of scripts, without effect here

	quiet   bool   // suppresses informational messages
	refused string // why the flag is refused, "" when it is not
}

// parsed is an MQ program's command line.
type parsed struct {
	flags map[string]string   // the last value
	all   map[string][]string // every value
	args  []string
}

func (p *parsed) has(name string) bool { _, ok := p.flags[name]; return ok }

// parseMQ reads a command line of MQ style: flags of one dash and one or more letters anywhere, a value in the next
// argument or joined to a flag of one letter.
func (e *env) parseMQ(prog string, flags []mqFlag, args []string) (*parsed, error) {
	p := &parsed{flags: map[string]string{}, all: map[string][]string{}}
	var ignored []string
	notices := e.stderr
	for i := 0; i < len(args); i++ {
		a := args[i]
		if len(a) < 2 || a[0] != '-' {
			p.args = append(p.args, a)
			continue
		}
		f, val, joined := findFlag(flags, a)
		if f == nil {
			return nil, fmt.Errorf("flag %s is not valid for %s", a, prog)
		}
		takes := f.name[len(f.name)-1] == '='
		if takes && !joined {
			if i++; i >= len(args) {
				return nil, fmt.Errorf("flag %s needs a value", a)
			}
			val = args[i]
		}
		if f.refused != "" {
			return nil, fmt.Errorf("flag %s is not supported: %s", a, f.refused)
		}
		if f.inert {
			ignored = append(ignored, a)
		}
		if f.quiet {
			e.stdout, notices = io.Discard, io.Discard
		}
		if old, given := p.flags[trimEq(f.name)]; given && old != val && !f.inert && !isRepeatable(prog, trimEq(f.name)) {
			ignored = append(ignored, trimEq(f.name)+" "+old)
		}
		p.flags[trimEq(f.name)] = val
		p.all[trimEq(f.name)] = append(p.all[trimEq(f.name)], val)
	}
	for _, a := range ignored {
		fmt.Fprintf(notices, "%s: option %s is ignored\n", prog, a)
	}
	return p, nil
}

// isRepeatable reports whether a program uses or checks every value of a flag. Of other flags, the last value applies.
func isRepeatable(prog, flag string) bool {
	switch prog {
	case "crtmqm":
		return flag == "-iv"
	case "amqsevt":
		return flag == "-q"
	case "dspmq":
		return flag == "-o"
	case "setmqaut", "dspmqaut":
		return flag == "-p" || flag == "-g"
	case "dmpmqmsg":
		return !slices.Contains([]string{"-C", "-a", "-t", "-u", "-w"}, flag)
	}
	return false
}

// warnOverridden reports the flags that have no effect beside another. Earlier releases accepted these combinations.
func (e *env) warnOverridden(prog string, p *parsed, by string, flags ...string) {
	for _, flag := range flags {
		if p.has(by) && p.has(flag) && !p.has("-z") {
			fmt.Fprintf(e.stderr, "%s: option %s is ignored with %s\n", prog, flag, by)
		}
	}
}

func trimEq(name string) string {
	if name[len(name)-1] == '=' {
		return name[:len(name)-1]
	}
	return name
}

func findFlag(flags []mqFlag, a string) (f *mqFlag, val string, joined bool) {
	for i := range flags {
		if trimEq(flags[i].name) == a {
			return &flags[i], "", false
		}
	}
	for i := range flags {
		n := flags[i].name
		if len(n) == 3 && n[2] == '=' && strings.HasPrefix(a, n[:2]) {
			return &flags[i], a[2:], true
		}
	}
	return nil, "", false
}

// mqmNames resolves the data directory and the one queue manager a program is for.
func mqmName(p *parsed) (dir, qm string, err error) {
	if dir, err = paths.DataDir(""); err != nil {
		return "", "", err
	}
	switch len(p.args) {
	case 1:
		return dir, p.args[0], nil
	case 0:
		qm, err = defaultQM(dir)
		return dir, qm, err
	}
	return "", "", fmt.Errorf("specify one queue manager, not %d", len(p.args))
}

// defaultQM is the manager a command means that names none.
func defaultQM(dir string) (string, error) {
	for _, v := range []string{"QMGRD_QM", "MQ_QMGR_NAME"} {
		if qm := os.Getenv(v); qm != "" {
			return qm, nil
		}
	}
	if qm, err := paths.Default(dir); qm != "" || err != nil {
		return qm, err
	}
	names, err := paths.List(dir)
	if err != nil {
		return "", err
	}
	if len(names) != 1 {
		return "", fmt.Errorf("%w: specify one, or set QMGRD_QM (%d queue managers in %s)", qmdir.ErrNoSuch, len(names), dir)
	}
	return names[0], nil
}
