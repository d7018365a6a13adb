package configure

import (
	"context"
	"errors"
	"fmt"
	"os/user"
	"slices"
	"sort"
	"strings"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// setmqaut and dspmqaut are SET AUTHREC and DISPLAY ENTAUTH in other words: what is shown of a user is what its groups may do, too.

// authTypes are the words of -t.
var authTypes = map[string]string{
	"qmgr": "QMGR", "queue": "QUEUE", "q": "QUEUE", "topic": "TOPIC", "top": "TOPIC", "channel": "CHANNEL",
	"chl": "CHANNEL", "clntconn": "CLNTCONN", "clcn": "CLNTCONN", "comminfo": "COMMINFO", "listener": "LISTENER",
	"lstr": "LISTENER", "namelist": "NAMELIST", "nl": "NAMELIST", "process": "PROCESS", "prcs": "PROCESS",
	"service": "SERVICE", "srvc": "SERVICE", "authinfo": "AUTHINFO", "rqmname": "RQMNAME", "rqmn": "RQMNAME", "comm": "COMMINFO",
}

var autFlags = []cli.Flag{
	{Name: "-m", HasValue: true}, {Name: "-n", HasValue: true}, {Name: "-t", HasValue: true},
	{Name: "-p", HasValue: true, Repeats: true}, {Name: "-g", HasValue: true, Repeats: true}, {Name: "-remove"},
	{Name: "-s", HasValue: true, Ignored: true},
}

// autError is a wrong command line of setmqaut and dspmqaut, which have a code for each thing that may be missing.
func autError(code int, err error) error {
	return &cli.ExitError{Code: code, Err: err, ShowUsage: true}
}

func badObjectType(p *cli.Parsed) error {
	return autError(148, fmt.Errorf("-t %q is not an object type: use queue, qmgr, topic, channel …", p.Flags["-t"]))
}

// autCodes are their codes for a queue manager that cannot be reached.
var autCodes = map[error]int{qmdir.ErrNotRunning: 40, qmdir.ErrNoSuch: 72, qmdir.ErrBadName: 72}

// entity is a user or a group.
type entity struct{ keyword, name string }

func (e entity) String() string { return e.keyword + "(" + mqsc.QuoteString(e.name) + ")" }

// authTarget is what both programs name: manager, profile, type and who.
type authTarget struct {
	cl      *api.Client
	profile string
	objType string
	where   string // PROFILE(…) OBJTYPE(…)
	who     []entity
	words   []string // +get -put
	remove  bool

	dataDir       string
	users, groups []string
}

// isAuthorityWord recognizes arguments such as +get and -put.
func isAuthorityWord(arg string) bool {
	if len(arg) <= 2 {
		return false
	}
	removes := arg[0] == '-' && isAuthority(arg[1:])
	return arg[0] == '+' || removes
}

// locator returns the data directory and the queue manager of a command line.
type locator func(*cli.Parsed) (dir, qm string, err error)

// authArgs checks the command line, and finds the queue manager.
func authArgs(p *cli.Parsed, dir locator) (*authTarget, error) {
	if m, ok := p.Flags["-m"]; ok {
		p.Args = append(p.Args, m)
	}
	objType, ok := authTypes[strings.ToLower(p.Flags["-t"])]
	if !ok {
		if p.Flags["-t"] == "" {
			return nil, autError(147, errors.New("the object type (-t) is missing"))
		}
		return nil, badObjectType(p)
	}
	t := &authTarget{profile: p.Flags["-n"], objType: objType, words: p.Words, remove: p.Has("-remove")}
	if t.profile == "" && objType != "QMGR" {
		return nil, autError(146, errors.New("the object or profile name (-n) is missing"))
	}
	for flag, key := range map[string]string{"-p": "PRINCIPAL", "-g": "GROUP"} {
		for _, v := range slices.DeleteFunc(slices.Clone(p.All[flag]), func(v string) bool { return v == "" }) {
			t.who = append(t.who, entity{key, v})
		}
	}
	slices.SortFunc(t.who, func(a, b entity) int { return strings.Compare(a.String(), b.String()) })
	if len(t.who) == 0 {
		return nil, autError(149, errors.New("specify a user with -p or a group with -g"))
	}
	if objType == "QMGR" {
		t.where = "OBJTYPE(QMGR)"
	} else {
		t.where = "PROFILE(" + mqsc.QuoteString(t.profile) + ") OBJTYPE(" + objType + ")"
	}
	d, qm, err := dir(p)
	if err != nil {
		return nil, cli.Coded(err, autCodes)
	}
	t.dataDir, t.users, t.groups = d, p.All["-p"], p.All["-g"]
	t.cl, err = cli.Connect(d, qm)
	return t, cli.Coded(err, autCodes)
}

// authorities are the words there are, with and without effect on one kind of object.
var authorities = strings.Fields("all alladm allmqi none altusr browse chg clr connect crt ctrl ctrlx dlt dsp get inq " +
	"passall passid pub put resume set setall setid sub system")

func isAuthority(w string) bool {
	w = strings.ToLower(w)
	i := sort.SearchStrings(sortedAuthorities, w)
	return i < len(sortedAuthorities) && sortedAuthorities[i] == w
}

var sortedAuthorities = func() []string {
	s := append([]string(nil), authorities...)
	sort.Strings(s)
	return s
}()

// Setmqaut is the MQ program setmqaut.
var Setmqaut = &cli.Program{
	Name:   "setmqaut",
	Usage:  "setmqaut -m QM [-n PROFILE] -t TYPE (-p USER | -g GROUP)... (+AUTH | -AUTH | -remove)...",
	Flags:  autFlags,
	IsWord: isAuthorityWord,
	Run:    setmqaut,
	Help: `Grant or withdraw authorities.

The change applies from the next open, as with SET AUTHREC. The more specific authority
wins, so -all +put leaves exactly PUT.

Options:
  -m QM         the queue manager
  -t TYPE       qmgr, queue, topic, channel, clntconn, listener, namelist, process,
                service, authinfo, comminfo or rqmname
  -n PROFILE    the object, or a pattern with ?, * and **; not needed for qmgr
  -p USER       a user; may be repeated
  -g GROUP      a group; may be repeated
  +AUTH, -AUTH  grant or withdraw an authority, such as connect, put, get, browse, inq,
                pub, sub, dsp, allmqi or all
  -remove       delete the record

Exit codes:
  40   the queue manager is not running
  72   it does not exist
  146  the profile is missing
  147  the type is missing
  148  the type is invalid
  149  the user or group is missing
  150  the authorities are missing
  151  an authority is invalid

Examples:
  setmqaut -m QM1 -t qmgr -g apps +connect +inq
  setmqaut -m QM1 -t queue -n 'APP.**' -g apps +put +get`,
}

func setmqaut(e *cli.Env, p *cli.Parsed) error { return setAuthority(e, p, cli.ManagerOfArgs) }

func setAuthority(e *cli.Env, p *cli.Parsed, dir locator) error {
	t, err := authArgs(p, dir)
	if err != nil {
		return err
	}
	var add, rmv []string
	for _, w := range t.words {
		if !isAuthority(w[1:]) {
			return autError(151, fmt.Errorf("%s is not an authority: use %s", w, strings.Join(authorities, " ")))
		}
		if w[0] == '+' {
			add = append(add, strings.ToUpper(w[1:]))
		} else {
			rmv = append(rmv, strings.ToUpper(w[1:]))
		}
	}
	if !t.remove && len(add)+len(rmv) == 0 {
		return autError(150, errors.New("specify authorities, such as +get -put, or -remove"))
	}
	if t.remove && len(add) > 0 {
		return autError(151, errors.New("-remove deletes the record; to replace its authorities use -all"))
	}
	for _, who := range t.who {
		cmd := "SET AUTHREC " + t.where + " " + who.String()
		if t.remove {
			cmd = "DELETE AUTHREC " + t.where + " " + who.String()
		} else {
			if len(add) > 0 {
				cmd += " AUTHADD(" + strings.Join(add, ",") + ")"
			}
			if len(rmv) > 0 {
				cmd += " AUTHRMV(" + strings.Join(rmv, ",") + ")"
			}
		}
		r, err := t.cl.Run(e.Ctx, cmd)
		if err != nil {
			return cli.Coded(err, autCodes)
		}
		if r.Failed() {
			return cli.WithCode(cli.ExitRefused, errors.New(r.Text()))
		}
	}
	if !t.remove {
		for _, what := range slices.Concat(t.unknownEntities(e.Ctx), t.unknownObject(e.Ctx)) {
			fmt.Fprintf(e.Stderr, "setmqaut: warning: %s does not exist; the record was stored anyway\n", what)
		}
	}
	fmt.Fprintln(e.Stdout, "the command completed successfully")
	return nil
}

// unknownEntities lists the users and groups that neither the system nor the queue manager knows. They are not rejected,
// because an MCAUSER needs no account.
func (t *authTarget) unknownEntities(ctx context.Context) (unknown []string) {
	status, err := api.Display[struct{ LDAPConn string }](ctx, t.cl,
		mqsc.JSONCommand{Qualifier: "qmstatus", ResponseParameters: []string{"ldapconn"}})
	if err != nil || len(status) == 0 || status[0].LDAPConn != "INACTIVE" {
		return nil // they may be in the directory
	}
	own, err := qmdir.ListUsers(t.dataDir, t.cl.QM)
	if err != nil {
		return nil // this administrator may not read the password file
	}
	for _, name := range t.users {
		_, err := user.Lookup(name)
		if err != nil && !slices.ContainsFunc(own, func(u auth.User) bool { return u.Name == name }) && !t.isMCAUser(ctx, name) {
			unknown = append(unknown, "user "+name)
		}
	}
	for _, name := range t.groups {
		member := func(u auth.User) bool { return slices.Contains(u.Groups, name) }
		if _, err := user.LookupGroup(name); err != nil && !slices.ContainsFunc(own, member) {
			unknown = append(unknown, "group "+name)
		}
	}
	return unknown
}

// isMCAUser reports whether a channel or a CHLAUTH record has the user as its MCAUSER.
func (t *authTarget) isMCAUser(ctx context.Context, name string) bool {
	type row struct{ MCAUser string }
	return slices.ContainsFunc([]string{"channel", "chlauth"}, func(kind string) bool {
		rows, err := api.Display[row](ctx, t.cl, mqsc.JSONCommand{Qualifier: kind, Name: "*", ResponseParameters: []string{"mcauser"}})
		return err == nil && slices.Contains(rows, row{name})
	})
}

// unknownObject names the profile if it is the full name of an object that is not defined.
func (t *authTarget) unknownObject(ctx context.Context) []string {
	if t.objType == "QMGR" || t.objType == "RQMNAME" || strings.ContainsAny(t.profile, "*?@") {
		return nil
	}
	object := strings.Replace(t.objType, "CLNTCONN", "CHANNEL", 1)
	if r, err := t.cl.Run(ctx, "DISPLAY "+object+"("+mqsc.QuoteString(t.profile)+")"); err != nil || !r.Failed() {
		return nil
	}
	return []string{strings.ToLower(object) + " " + t.profile}
}

// authoritiesOf lists what an entity may do with the object. An unknown entity has no authorities.
func (t *authTarget) authoritiesOf(ctx context.Context, who entity) ([]string, error) {
	parameters := map[string]any{"objtype": t.objType, who.keyword: who.name}
	if t.objType != "QMGR" {
		parameters["objname"] = t.profile
	}
	rows, err := api.Display[struct{ AuthList []string }](ctx, t.cl, mqsc.JSONCommand{Qualifier: "entauth", Parameters: parameters})
	if errors.As(err, new(api.DisplayError)) {
		return nil, nil
	}
	if len(rows) == 0 {
		return nil, err
	}
	return rows[0].AuthList, nil
}

// Dspmqaut is the MQ program dspmqaut.
var Dspmqaut = &cli.Program{
	Name:   "dspmqaut",
	Usage:  "dspmqaut -m QM [-n PROFILE] -t TYPE (-p USER | -g GROUP)",
	Flags:  autFlags,
	IsWord: isAuthorityWord,
	Run:    dspmqaut,
	Help: `Show the authorities of a user or group for an object.

Options:
  -m QM       the queue manager
  -t TYPE     the type of object, as for setmqaut
  -n PROFILE  the object; not needed for qmgr
  -p USER     a user
  -g GROUP    a group

The exit codes are those of setmqaut.

Examples:
  dspmqaut -m QM1 -t queue -n ORDERS -g apps`,
}

func dspmqaut(e *cli.Env, p *cli.Parsed) error { return showAuthority(e, p, cli.ManagerOfArgs) }

func showAuthority(e *cli.Env, p *cli.Parsed, dir locator) error {
	t, err := authArgs(p, dir)
	if err != nil {
		return err
	}
	if t.remove || len(t.words) > 0 {
		return cli.UsageError(errors.New("dspmqaut changes no authority; use setmqaut"))
	}
	for _, who := range t.who {
		list, err := t.authoritiesOf(e.Ctx, who)
		if err != nil {
			return cli.Coded(err, autCodes)
		}
		name := t.profile
		if name == "" {
			name = t.cl.QM
		}
		if len(list) == 0 {
			fmt.Fprintf(e.Stdout, "entity %s has no authorities for object %s\n", who.name, name)
			continue
		}
		fmt.Fprintf(e.Stdout, "entity %s has the following authorities for object %s:\n", who.name, name)
		for _, a := range list {
			fmt.Fprintf(e.Stdout, "\t%s\n", strings.ToLower(a))
		}
	}
	return nil
}

// SetmqautCommand returns qmgrd setmqaut.
func SetmqautCommand(e *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "setmqaut -m QM -n PROFILE -t TYPE (-p USER|-g GROUP) (+AUTH|-AUTH|-remove)...",
		Short: "change authority records", DisableFlagParsing: true,
		Example: cli.Examples("qmgrd setmqaut -m QM1 -t queue -n 'APP.**' -g apps +put +get"),
		RunE:    func(c *cobra.Command, args []string) error { return ownAut(e, c, args, Setmqaut, setAuthority) }}
}

// DspmqautCommand returns qmgrd dspmqaut.
func DspmqautCommand(e *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "dspmqaut -m QM -n PROFILE -t TYPE (-p USER|-g GROUP)",
		Short: "show authority records", DisableFlagParsing: true,
		Example: cli.Examples("qmgrd dspmqaut -m QM1 -t queue -n ORDERS -g apps"),
		RunE:    func(c *cobra.Command, args []string) error { return ownAut(e, c, args, Dspmqaut, showAuthority) }}
}

// ownAut takes --data out of the arguments and gives qmgrd's exit codes.
func ownAut(e *cli.Env, c *cobra.Command, args []string, program *cli.Program, run func(*cli.Env, *cli.Parsed, locator) error) error {
	var dirs, rest []string
	for i := 0; i < len(args); i++ {
		v, joined := strings.CutPrefix(args[i], "--data=")
		switch {
		case joined:
			dirs = append(dirs, v)
		case args[i] == "--data" && i+1 < len(args):
			i++
			dirs = append(dirs, args[i])
		case args[i] == "--help" || args[i] == "-h":
			return c.Help()
		default:
			rest = append(rest, args[i])
		}
	}
	if len(slices.Compact(slices.Clone(dirs))) > 1 {
		return cli.RepeatedFlag("--data")
	}
	for _, data := range dirs {
		if err := c.Root().PersistentFlags().Set("data", data); err != nil {
			return err
		}
	}
	p, err := program.Parse(e, rest)
	if err != nil {
		return cli.WithCode(cli.ExitNothing, err)
	}
	err = run(e, p, func(p *cli.Parsed) (string, string, error) {
		if len(p.Args) > 1 {
			return "", "", fmt.Errorf("unexpected argument %q", p.Args[0])
		}
		dir, err := cli.DataDir(c)
		if err != nil || len(p.Args) == 1 {
			return dir, strings.Join(p.Args, ""), err
		}
		qm, err := cli.DefaultQM(dir)
		return dir, qm, err
	})
	var x *cli.ExitError
	if errors.As(err, &x) && x.Code != cli.ExitRefused {
		return cli.WithCode(cli.ExitNothing, x.Err)
	}
	return err
}
