package daemon

import (
	"cmp"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/daemon/devaccess"
	"github.com/qmgrd/qmgrd/internal/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// admitAnonymous lets clients connect as app while that user has no password. It runs before the developer objects are defined.
func (up *startup) admitAnonymous(v *dev) error {
	if v.appPass {
		if v.scope != "" && v.scope != devaccess.None {
			up.warn(devaccess.Variable + " is ignored, because user app has a password")
		}
		return nil
	}
	var err error
	switch {
	case v.scope == devaccess.None, devUsers[0].passwordFile() != "": // an empty secret is a mistake, not a wish for open access
		err = devaccess.CloseByDefault(up.dir)
	case up.security.ha != nil: // the other instances would not share the default
	case !up.qm.Defined(qmgr.ClassChannel, devaccess.AppChannel) && !up.qm.Defined(objdef.ClassAuthinfo, "DEV.AUTHINFO"):
		err = devaccess.OpenByDefault(up.dir)
	}
	if err != nil {
		return fmt.Errorf("--dev: %w", err)
	}
	up.guardAppChannel(anonymousScope(up.dir))
	return nil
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
	if _, found := users.Find(devaccess.AppUser); !found {
		return nil
	}
	s.appHasPassword.Store(true)
	return devaccess.CloseByDefault(s.dir)
}

// anonymousHint says who can connect as app while that user has no password.
func anonymousHint(dir string) string {
	const admitted = " can use the DEV objects as app without a password: set MQ_APP_PASSWORD to require one"
	switch anonymousScope(dir) {
	case devaccess.Any:
		return "clients from any address" + admitted
	case devaccess.Loopback:
		return "clients on loopback, including those of a local proxy or tunnel," + admitted +
			", or " + devaccess.Variable + "=any to admit other addresses, as a container needs"
	}
	return "clients cannot connect as app: set MQ_APP_PASSWORD and restart with --dev, or set " + devaccess.Variable + " to loopback or any"
}
