package daemon

import (
	"cmp"
	"fmt"
	"os"
	"slices"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/daemon/devaccess"
)

// admitAnonymous lets clients connect as app while that user has no password.
func (up *startup) admitAnonymous(v *dev) error {
	if v.appPass {
		if v.scope != "" && v.scope != devaccess.None {
			up.warn(devaccess.Variable + " is ignored, because user app has a password")
		}
		return nil
	}
	replicated := up.security.ha != nil // the other instances would not share the default
	if v.scope == devaccess.None || replicated || up.expectsPasswords() {
		if err := devaccess.CloseByDefault(up.dir); err != nil {
			return fmt.Errorf("--dev: %w", err)
		}
	}
	scope := anonymousScope(up.dir)
	up.security.anonymous.Store(scope != devaccess.None)
	up.guardAppChannel(scope)
	return nil
}

// expectsPasswords reports a sign that open access is unwanted: app's password is given but empty, or its group has other users.
func (up *startup) expectsPasswords() bool {
	app := devUsers[0]
	_, given := os.LookupEnv(app.env)
	isMember := func(u auth.User) bool { return slices.Contains(u.Groups, app.group) }
	return given || app.passwordFile() != "" || slices.ContainsFunc(up.qm.Access().Users().List(), isMember)
}

// guardAppChannel admits the scope's clients until app has a password, and requires that from then on.
func (up *startup) guardAppChannel(scope devaccess.Scope) {
	up.qm.Access().SetException(devaccess.Anonymous{Control: up.qm.Access(), Log: up.log,
		Scope: scope, HasPassword: up.security.appHasPassword.Load})
}

func anonymousScope(dir string) devaccess.Scope {
	chosen, _ := devaccess.ChosenScope() // an error has ended the start
	return cmp.Or(chosen, devaccess.DefaultScope(dir))
}

// noteAppPassword ends anonymous access once app has a password. Deleting the user does not bring it back.
func (s *security) noteAppPassword(users *auth.Users) error {
	app, found := users.Find(devaccess.AppUser)
	if !found {
		return nil
	}
	wasOpen := s.anonymous.Swap(false)
	if wasOpen {
		s.warn("user app now has a password, which " + devaccess.AppChannel + " requires unless you have replaced its CHLAUTH rule or " +
			"turned CHLAUTH or CONNAUTH off; in that case it admits every address without one")
	}
	if wasOpen && !slices.Contains(app.Groups, devaccess.AppGroup) {
		s.warn("user app cannot use the DEV objects: add it with --group " + devaccess.AppGroup)
	}
	s.appHasPassword.Store(true)
	return devaccess.CloseByDefault(s.dir)
}

// anonymousHint says who can connect as app while that user has no password.
func anonymousHint(dir string) string {
	const admitted = " get the authority of app and mqclient without a password: set MQ_APP_PASSWORD to require one"
	switch anonymousScope(dir) {
	case devaccess.Any:
		return "clients from any address" + admitted
	case devaccess.Loopback:
		return "clients on loopback, including those of a local proxy or tunnel," + admitted +
			", or " + devaccess.Variable + "=any to admit other addresses, as a container needs"
	}
	return "clients cannot connect as app: set MQ_APP_PASSWORD and restart with --dev, or set " + devaccess.Variable + " to loopback or any"
}
