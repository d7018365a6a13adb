package daemon

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/daemon/devaccess"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// The developer set-up that tutorials assume: objects, users and authorities, made at every start with --dev.

// devUser is a user of the set-up; it is made when a password is given.
type devUser struct {
	name, group string
	env, secret string
}

var devUsers = []devUser{
	{devaccess.AppUser, devaccess.AppGroup, "MQ_APP_PASSWORD", "mqAppPassword"},
	{devaccess.AdminUser, auth.AdminGroup, "MQ_ADMIN_PASSWORD", "mqAdminPassword"},
}

// dev is what was found of the set-up before the manager starts.
type dev struct {
	objects bool // not with MQ_DEV=false
	appPass bool
	tls     bool
	scope   devaccess.Scope // blank unless the environment chooses one
}

// devObjects reports that a start with --dev makes the objects.
func devObjects() bool { return !strings.EqualFold(os.Getenv("MQ_DEV"), "false") }

// devSetup makes the users. nil without --dev.
func (up *startup) devSetup() (*dev, error) {
	if !up.opt.Dev {
		return nil, nil
	}
	v := &dev{objects: devObjects()}
	if !v.objects {
		return v, nil
	}
	var err error
	if v.scope, err = devaccess.ChosenScope(); err != nil {
		return nil, err
	}
	given := map[string]string{}
	for _, u := range devUsers {
		p, err := devPassword(u)
		if err != nil {
			return nil, err
		}
		if p != "" {
			given[u.name] = p
		}
		if p != "" && len(p) < auth.MinPassword {
			up.warn(fmt.Sprintf("--dev: the password of user %s has fewer than %d characters", u.name, auth.MinPassword))
		}
	}
	users, err := up.security.readUsers()
	if err != nil {
		return nil, err
	}
	change := map[string]string{}
	for name, p := range given {
		if right, _ := users.Check(context.Background(), name, p); !right { // it fails only while others use the table
			change[name] = p
		}
	}
	if len(change) > 0 {
		err := up.security.editUsers(func(users *auth.Users) error {
			for _, u := range devUsers {
				if p, ok := change[u.name]; ok {
					if err := users.SetForDevelopment(u.name, p, []string{u.group}); err != nil {
						return fmt.Errorf("--dev: user %s (%s): %w", u.name, u.env, err)
					}
				}
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return v, nil
}

// DevHints says what to set for each developer user that is not among users. dir is the queue manager's directory.
func DevHints(dir string, users []auth.User) (hints []string) {
	for _, u := range devUsers {
		switch {
		case !devObjects(), slices.ContainsFunc(users, func(have auth.User) bool { return have.Name == u.name }):
		case u.name == devaccess.AppUser:
			hints = append(hints, anonymousHint(dir))
		default:
			hints = append(hints, fmt.Sprintf("clients cannot connect as %s: set %s and restart with --dev", u.name, u.env))
		}
	}
	return hints
}

// devPassword finds a password: in the environment, which programs started from here then do not have, in the file that the environment names, or
// among the secrets of a container.
func devPassword(u devUser) (string, error) {
	if p := os.Getenv(u.env); p != "" {
		return p, os.Unsetenv(u.env) // so that programs of SERVICE objects do not have it
	}
	name := u.passwordFile()
	if name == "" {
		return "", nil
	}
	text, err := textfile.ReadLegacyFile(name)
	if err != nil {
		return "", fmt.Errorf("--dev: password of user %s: %w", u.name, err)
	}
	return strings.TrimRight(text, "\n"), nil
}

func (u devUser) passwordFile() string { return cmp.Or(os.Getenv(u.env+"_FILE"), findSecret(u.secret)) }

// devScript is the set-up as a script; %LISTEN%, %APPCHECK% and %TLS% are replaced.
const devScript = `
DEFINE QLOCAL('DEV.QUEUE.1') REPLACE
DEFINE QLOCAL('DEV.QUEUE.2') REPLACE
DEFINE QLOCAL('DEV.QUEUE.3') REPLACE
DEFINE QLOCAL('DEV.DEAD.LETTER.QUEUE') REPLACE
DEFINE QMODEL('DEV.APP.MODEL.QUEUE') DEFTYPE(TEMPDYN) REPLACE
DEFINE TOPIC('DEV.BASE.TOPIC') TOPICSTR('dev/') REPLACE
DEFINE AUTHINFO('DEV.AUTHINFO') AUTHTYPE(IDPWOS) CHCKCLNT(REQDADM) CHCKLOCL(OPTIONAL) ADOPTCTX(YES) REPLACE
ALTER QMGR DEADQ('DEV.DEAD.LETTER.QUEUE') CONNAUTH('DEV.AUTHINFO')
REFRESH SECURITY(*) TYPE(CONNAUTH)
DEFINE CHANNEL('DEV.ADMIN.SVRCONN') CHLTYPE(SVRCONN) %TLS% REPLACE
DEFINE CHANNEL('DEV.APP.SVRCONN') CHLTYPE(SVRCONN) MCAUSER('app') %TLS% REPLACE
SET CHLAUTH('*') TYPE(ADDRESSMAP) ADDRESS('*') USERSRC(NOACCESS) DESCR('Block clients that no other rule allows') ACTION(REPLACE)
SET CHLAUTH('DEV.APP.SVRCONN') TYPE(ADDRESSMAP) ADDRESS('*') USERSRC(CHANNEL) CHCKCLNT(%APPCHECK%) +
    DESCR('` + devaccess.AppRule + `') ACTION(REPLACE)
SET CHLAUTH('DEV.ADMIN.SVRCONN') TYPE(BLOCKUSER) USERLIST('nobody') +
    DESCR('Allow administrators on this channel') ACTION(REPLACE)
SET CHLAUTH('DEV.ADMIN.SVRCONN') TYPE(USERMAP) CLNTUSER('admin') USERSRC(CHANNEL) +
    DESCR('Allow the admin user') ACTION(REPLACE)
SET AUTHREC PROFILE('self') GROUP('mqclient') OBJTYPE(QMGR) AUTHADD(CONNECT,INQ)
SET AUTHREC PROFILE('DEV.**') GROUP('mqclient') OBJTYPE(QUEUE) AUTHADD(BROWSE,GET,INQ,PUT)
SET AUTHREC PROFILE('DEV.APP.MODEL.QUEUE') GROUP('mqclient') OBJTYPE(QUEUE) AUTHADD(BROWSE,DSP,GET,INQ,PUT)
SET AUTHREC PROFILE('DEV.**') GROUP('mqclient') OBJTYPE(TOPIC) AUTHADD(PUB,SUB)
%LISTEN%
`

// devNoPort takes the port away from the listener that create -p made: now, and at the next start.
const devNoPort = stopPortListener + "ALTER LISTENER('SYSTEM.LISTENER.TCP.1') TRPTYPE(TCP) CONTROL(MANUAL)\n"

const stopPortListener = "STOP LISTENER('SYSTEM.LISTENER.TCP.1') IGNSTATE(YES)\n"

const devListener = `
DEFINE LISTENER('DEV.LISTENER.TCP') TRPTYPE(TCP) PORT(%d) CONTROL(QMGR) REPLACE
`

// runDev creates the developer objects.
func (up *startup) runDev(ctx context.Context, v *dev) error {
	if (v == nil || !v.objects) && up.opt.Temporary == nil && up.qm.Defined(qmgr.ClassChannel, devaccess.AppChannel) {
		up.guardAppChannel(devaccess.None)
	}
	if v == nil {
		return nil
	}
	if v.objects {
		if err := up.devKeys(v); err != nil {
			return err
		}
		users := up.qm.Access().Users() // includes those from secrets
		_, v.appPass = users.Find(devaccess.AppUser)
		if err := up.admitAnonymous(v); err != nil {
			return err
		}
		for _, hint := range DevHints(up.dir, users.List()) {
			up.log.Warn().Msg(hint)
		}
		s := &script{startup: up, name: "--dev", id: auth.System(up.opt.Name)}
		if err := s.run(ctx, strings.NewReader(up.devText(v))); err != nil {
			return err
		}
		up.log.Info().Int("commands", s.n).Int("failed", s.failed).Bool("tls", v.tls).Msg("developer objects created")
		if !v.tls {
			up.log.Warn().Str(obs.FieldAMQ, "AMQ9798W").Msg("--dev: clients without TLS send passwords in plaintext; " +
				"use this for development only")
		}
	}
	if up.qm.Defined(qmgr.ClassListener, qmdir.PortListener) {
		return nil
	}
	// Scripts written for IBM's image alter or stop this listener.
	s := &script{startup: up, name: "--dev", id: auth.System(up.opt.Name)}
	return s.run(ctx, strings.NewReader(idleListener(qmdir.PortListener)))
}

// imageListeners are the names that the listener has had in IBM's image.
var imageListeners = []string{"DEV.LISTENER.TCP", qmdir.PortListener}

func idleListener(name string) string {
	return fmt.Sprintf("DEFINE LISTENER(%s) TRPTYPE(TCP) PORT(%d) CONTROL(MANUAL)\n", name, containerPort)
}

// devText fills the script in. With --listen that port is the clients', and no listener is made.
func (up *startup) devText(v *dev) string {
	check, tls, listen := "ASQMGR", "", fmt.Sprintf(devListener, containerPort)
	if !up.opt.NoAutoStart {
		listen += "START LISTENER('DEV.LISTENER.TCP') IGNSTATE(YES)\n"
	}
	if v.appPass {
		check = "REQUIRED"
	}
	if v.tls {
		tls = "SSLCIPH(ANY_TLS12_OR_HIGHER) SSLCAUTH(OPTIONAL)"
	}
	switch {
	case up.opt.Listen != "":
		listen = ""
	case up.qm.Defined(qmgr.ClassListener, qmdir.PortListener):
		listen = devNoPort + listen
	}
	return strings.NewReplacer("%APPCHECK%", check, "%TLS%", tls, "%LISTEN%", listen).Replace(devScript)
}

// devKeys uses the keys that a container brings when the queue manager has none of its own.
func (up *startup) devKeys(v *dev) error {
	if !up.security.keys.Loaded() {
		place, label := up.qm.KeyRepository()
		if !up.security.keys.Trusts() {
			place = "" // it is empty, or its fault has been logged
		}
		if err := up.security.keys.Load(place, label); err != nil {
			return fmt.Errorf("--dev: %w", err)
		}
		up.warn(up.security.keys.ExpiryWarnings(time.Now())...)
	}
	if err := up.security.keys.UnusableKey(); err != nil { // the channels would accept passwords without TLS
		return fmt.Errorf("--dev: %w", err)
	}
	v.tls = up.security.keys.Loaded()
	return nil
}
