package replicated_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestUserChangesApplyWithoutRefresh(t *testing.T) {
	testtier.Long(t)
	r := testnet.StartReplicated(t, "QM1")
	r.MQSC(`DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) REPLACE
DEFINE AUTHINFO(FILE) AUTHTYPE(IDPWOS) CHCKCLNT(OPTIONAL) ADOPTCTX(YES) FAILDLAY(0) REPLACE
SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('leaver') AUTHADD(CONNECT,INQ)
ALTER QMGR CONNAUTH(FILE)
REFRESH SECURITY`)
	const password = "a long password"
	change := func(edit func(*auth.Users) error, want error) {
		t.Helper()
		r.Retry("a change of the users", func(n *testnet.Node) error { return qmdir.EditUsers(n.DataDir, n.Name, edit) })
		testnet.Eventually(t, "its effect", func() bool {
			c, err := mq.Connect(t.Context(), mq.Options{Addr: r.Addr(), Channel: "APP", User: "leaver", Password: password})
			if err == nil {
				c.Close()
			}
			return errors.Is(err, want)
		})
	}
	change(func(u *auth.Users) error { return u.Set("leaver", password, nil) }, nil)
	r.AwaitInSync().Kill()
	r.Retry("top", func(n *testnet.Node) error {
		if !strings.Contains(string(n.Request("GET", "/qmgrd/top")), "Not in sync") {
			return errors.New("the lost instance is not reported")
		}
		return nil
	})
	change(func(u *auth.Users) error { u.Delete("leaver"); return nil }, mq.NotAuthorized)
}
