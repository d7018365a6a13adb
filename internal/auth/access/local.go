package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// AdmitLocal decides about a program on this machine, whose user the operating system has named. CHCKLOCL applies.
func (ctl *Control) AdmitLocal(ctx context.Context, id auth.Identity, c Credentials) (auth.Identity, error) {
	conn, proven := ctl.sources(), ""
	c.OwnAccount = id.Admin && id.UID >= 0 && c.User == id.User
	var loginErr error
	verify := func() (user string, _ error) {
		if user, loginErr = ctl.verifyConnection(ctx, conn, c); loginErr == nil {
			proven = user
		}
		return user, loginErr
	}
	account := func(user string) auth.Account {
		a, _ := conn.QuickAccount(ctx, user) // the directory logs its failures
		return a
	}
	got, o := auth.AdmitLocal(&conn.ConnAuth, id, c.Given, verify, auth.DirectoryFunc(account))
	if o.Refused == auth.StageNone && !got.Admin && got.UID >= 0 {
		if proven == "" && c.Given && c.User == got.User { // CHCKLOCL has not checked the password, but it may be needed below
			_, _ = verify()
		}
		if err := ctl.confineSystemUser(ctx, conn, &got, proven); err != nil {
			unavailable := errors.Is(err, auth.ErrUnavailable)
			o = auth.Outcome{Refused: auth.StagePassword, Why: err.Error(), Unavailable: unavailable, Wrong: c.Given && !unavailable}
		}
	}
	if ctl.hasChanged(conn, c.User) {
		return ctl.AdmitLocal(ctx, id, c)
	}
	if o.Refused == auth.StageNone {
		if proven != "" && !c.IsToken {
			got.Login = conn.FileLogin(c.User)
		}
		return got, nil
	}
	user := id.User
	if c.Given {
		user = cmp.Or(proven, conn.ShownName(c.User, loginErr))
	}
	ctl.countRefusal("", "a local application", user, &o)
	ctl.opt.Log.Warn().Str(obs.FieldAMQ, stageMessage[o.Refused]).Str("user", user).Str("by", o.Why).
		Msgf("local application of user %s refused: %s", id.User, o.Why)
	ctl.host.RaiseEvent(mqi.Event{Reason: mqi.MQRC_NOT_AUTHORIZED, Qualifier: mqi.MQRQ_CSP_NOT_AUTHORIZED, User: user, ClientUser: user})
	if o.Wrong {
		ctl.failDelay(ctx, conn.Delay)
	}
	return auth.Identity{}, ctl.connectError(&o)
}

// confineSystemUser keeps an operating system user from the records that were not written for it: those of a user of the same
// name who logs in with a password, and those that came with the queue manager. proven is the user whose password was given.
func (ctl *Control) confineSystemUser(ctx context.Context, conn *loginSources, id *auth.Identity, proven string) error {
	if proven == id.User {
		account, err := conn.AwaitAccount(ctx, proven)
		id.UID, id.Groups, id.Admin = -1, account.Groups, account.Admin
		return err
	}
	source, err := conn.OtherOwner(ctx, id.User)
	if err != nil {
		return err
	}
	if source != "" {
		return fmt.Errorf("%s also has a user %s, so the operating system's user of that name must give that user's password", source, id.User)
	}
	// Leaving such a group out of the identity is not enough: the command server and CMDSCOPE look the name up again.
	named := ctl.AccountFor(ctx, id.User)
	groups := slices.Concat(id.Groups, named.Groups)
	if i := slices.IndexFunc(groups, ctl.IsCreatorGroup); i >= 0 {
		return fmt.Errorf("the user is in group %s, whose authority records came with the queue manager; to admit its members, "+
			"make it the AdminSocket group, or for a group other than mqm delete those records", groups[i])
	}
	if named.Admin {
		return errors.New("the user would be an administrator on a channel, but is not in the AdminSocket group")
	}
	return nil
}
