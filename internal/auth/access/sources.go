package access

import (
	"context"
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/login"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// loginSources is CONNAUTH with the sources of identities, as of the last REFRESH SECURITY. Only Users can be newer.
type loginSources struct {
	login.Sources
	authInfo *objdef.Def
}

type (
	// Credentials are a login name and password, or a token.
	Credentials = login.Credentials
	// Login is a user whose credentials were right.
	Login = login.Login
)

func (ctl *Control) sources() *loginSources { return ctl.loaded.Load() }

// loadSources reads the AUTHINFO object that CONNAUTH names. If that is unusable, every client is refused.
func (ctl *Control) loadSources(users *auth.Users) *loginSources {
	s, name := &loginSources{}, ctl.host.QmgrDef().Get("CONNAUTH")
	s.Users, s.Owner, s.Connected = users, ctl.opt.User, ctl.host.ConnectedUsers
	s.AdminGroup = ctl.opt.Settings.AdminGroup
	s.Passwords, s.PasswordAdmins, s.IsCreatorGroup = ctl.opt.Settings.Passwords, ctl.opt.Settings.PasswordAdmins, ctl.IsCreatorGroup
	s.Refresh = ctl.loads.Add(1)
	if ctl.opt.Security != nil {
		s.System = login.CacheAccounts(ctl.opt.Security.Account)
	}
	if ctl.opt.Identities != nil {
		s.Tokens = ctl.opt.Identities.Tokens()
	}
	if objdef.Blank(name) {
		return s
	}
	d, err := ctl.ConnAuthObject(name)
	if s.LDAP = err == nil && objdef.Subtype(d.Kind) == "IDPWLDAP"; s.LDAP {
		s.Directory, err = ctl.openDirectory(d)
		s.DirectoryGroups = err == nil && d.Get("AUTHORMD") != "OS"
	}
	if err != nil {
		ctl.opt.Log.Error().Str(obs.FieldAMQ, "AMQ5540E").Str("authinfo", name).
			Msgf("%v: clients are refused until you correct this and run REFRESH SECURITY TYPE(CONNAUTH)", err)
		s.ConnAuth = auth.ConnAuth{Name: name, Client: auth.CheckAll, Local: auth.CheckOptional, Broken: err.Error()}
		return s
	}
	s.ConnAuth, s.authInfo = ConnAuthOf(d), d
	return s
}

// LoadedAuthInfo returns the CONNAUTH object as of the last refresh, or nil.
func (ctl *Control) LoadedAuthInfo() *objdef.Def { return ctl.sources().authInfo }

// ConnAuthOf converts an AUTHINFO object of type IDPWOS or IDPWLDAP.
func ConnAuthOf(d *objdef.Def) auth.ConnAuth {
	return auth.ConnAuth{Name: d.Name, Client: d.Get("CHCKCLNT"), Local: d.Get("CHCKLOCL"), Adopt: d.Get("ADOPTCTX") == "YES",
		Delay: int(max(d.Int("FAILDLAY"), 0))}
}

// ConnAuthObject also returns an object of the wrong type, beside the error.
func (ctl *Control) ConnAuthObject(name string) (d *objdef.Def, err error) {
	d = ctl.host.Def(objdef.ClassAuthinfo, name)
	return d, CheckConnAuthObject(name, d)
}

// CheckConnAuthObject returns why CONNAUTH cannot name an AUTHINFO object. d is nil if there is no object of that name.
func CheckConnAuthObject(name string, d *objdef.Def) error {
	if d == nil {
		return fmt.Errorf("CONNAUTH(%s) does not name an AUTHINFO object", name)
	}
	if t := objdef.Subtype(d.Kind); t != "IDPWOS" && t != "IDPWLDAP" {
		return fmt.Errorf("CONNAUTH(%s) has AUTHTYPE(%s), not IDPWOS or IDPWLDAP", name, t)
	}
	return nil
}

func (ctl *Control) openDirectory(d *objdef.Def) (auth.UserDirectory, error) {
	if ctl.opt.Identities == nil {
		return nil, auth.ErrUnavailable
	}
	return ctl.opt.Identities.Directory(d)
}

// ConnAuth returns the connection authentication settings in effect.
func (ctl *Control) ConnAuth() auth.ConnAuth { return ctl.sources().ConnAuth }

// DirectoryStatus is LDAPCONN.
func (ctl *Control) DirectoryStatus() string {
	switch s := ctl.sources(); {
	case s.Directory != nil:
		return s.Directory.Status()
	case s.LDAP:
		return "ERROR"
	}
	return "INACTIVE"
}

// DirectoryWarnings says why the directory, or one of its servers, cannot be used.
func (ctl *Control) DirectoryWarnings() []string {
	switch s := ctl.sources(); {
	case s.Directory != nil:
		return s.Directory.Warnings()
	case s.LDAP:
		return []string{"the LDAP directory cannot be used: " + s.Broken}
	}
	return nil
}

// UsesDirectoryGroups reports whether an authority check can need a directory lookup.
func (ctl *Control) UsesDirectoryGroups() bool { return ctl.sources().DirectoryGroups }

// DirectorySlow reports whether logins can be expected to wait for the directory.
func (ctl *Control) DirectorySlow() bool {
	d := ctl.sources().Directory
	return d != nil && !d.Responsive()
}

// IsSystemUser reports whether a user's login waits for the service at PasswordSocket.
func (ctl *Control) IsSystemUser(user string) bool { return ctl.sources().IsSystemUser(user) }

// Verify checks credentials for every interface. The error is for the log, not for the peer.
func (ctl *Control) Verify(ctx context.Context, c Credentials) (Login, error) {
	if err := ctl.opt.Settings.refusal(""); err != nil {
		return Login{}, err
	}
	s := ctl.sources()
	user, err := s.Verify(ctx, c)
	if ctl.hasChanged(s, c.User) {
		return ctl.Verify(ctx, c)
	}
	return user, err
}

// ShownName returns what logs and events may say of a login name. failure is the result of Verify, or nil if that was not called.
func (ctl *Control) ShownName(name string, failure error) string {
	return ctl.sources().ShownName(name, failure)
}

// hasChanged reports whether the password file's entry of one of the users differs from that in s. A login can wait long for its
// check, and must then start again. Each repetition needs another change of the same user.
func (ctl *Control) hasChanged(s *loginSources, users ...string) bool {
	current := ctl.Users()
	return current != s.Users && slices.ContainsFunc(users, func(name string) bool {
		before, _ := s.Users.Find(name)
		now, _ := current.Find(name)
		return before.Version() != now.Version()
	})
}

// LoginOf returns what Verify would for the user's right password. It differs once the user has been changed or replaced.
func (ctl *Control) LoginOf(user string) (Login, error) {
	if err := ctl.opt.Settings.refusal(""); err != nil {
		return Login{}, err
	}
	return ctl.sources().LoginOf(user)
}

// CurrentLogin is LoginOf for an earlier login, which may also be that of an operating system user.
func (ctl *Control) CurrentLogin(l Login) (Login, error) {
	if err := ctl.opt.Settings.refusal(""); err != nil {
		return Login{}, err
	}
	return ctl.sources().Current(l)
}

// LoginChanged returns a channel that is closed once the directory is known to have changed a login. A refresh outdates it.
func (ctl *Control) LoginChanged(l Login) <-chan struct{} { return ctl.sources().LoginChanged(l) }

// Users returns the password file that is in effect. The caller must not change it.
func (ctl *Control) Users() *auth.Users { return ctl.sources().Users }

// HasQmgrAuthority reports whether an identity has all the given authorities over the queue manager object.
func (ctl *Control) HasQmgrAuthority(id auth.Identity, wanted auth.Auth) bool {
	lacks, _ := ctl.Missing(&id, &Need{Type: "QMGR", Name: objdef.SelfProfile, Auth: wanted})
	return lacks == 0
}

// LocalAccount is what the password file and the system know of a user.
func (ctl *Control) LocalAccount(user string) auth.Account { return ctl.sources().LocalAccount(user) }
