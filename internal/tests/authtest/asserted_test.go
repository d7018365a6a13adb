package authtest

import (
	"errors"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/client"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/wire"
)

const needsItsPassword = "so the client must give that user's password"

type noReceiver struct{}

func (noReceiver) Message(*client.Segment) error { return nil }
func (noReceiver) Notify(*wire.Notify)           {}

// asserting connects to APP as a process of osUser, with the password of login unless that is blank.
func (r *rig) asserting(osUser, login string) error {
	c, err := client.Connect(r.t.Context(), client.Options{Addr: r.Addr, Channel: "APP", OSUser: osUser, User: login, Password: Password,
		NewReceiver: func() client.Receiver { return noReceiver{} }})
	if err == nil {
		c.Close()
	}
	return err
}

func TestUserWithAPasswordCannotBeAsserted(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.addUser("clerk")
	r.addUser("other")
	r.grant("PRINCIPAL('clerk')")
	const connAuth = "ALTER AUTHINFO(FILE) AUTHTYPE(IDPWOS) "
	for _, c := range []struct {
		name, mqsc, asserted, login string
		want                        error
	}{
		{"no password", "", "clerk", "", client.NotAuthorized},
		{"its password", "", "clerk", "clerk", nil},
		{"a user without a password", "", "shop", "", nil},
		{"another user's password", connAuth + "ADOPTCTX(NO)", "clerk", "other", client.NotAuthorized},
		{"its password, not adopted", connAuth + "ADOPTCTX(NO)", "clerk", "clerk", nil},
		{"CHCKCLNT(OPTIONAL)", connAuth + "CHCKCLNT(OPTIONAL)", "clerk", "", client.NotAuthorized},
		{"CHCKCLNT(NONE)", connAuth + "CHCKCLNT(NONE)", "clerk", "", nil},
		{"no CONNAUTH", "ALTER QMGR CONNAUTH(' ')", "clerk", "", nil},
		{"MCAUSER", "ALTER CHANNEL(APP) CHLTYPE(SVRCONN) MCAUSER('clerk')", "clerk", "", nil},
		{"USERSRC(CHANNEL)", "SET CHLAUTH(APP) TYPE(USERMAP) CLNTUSER('clerk') USERSRC(CHANNEL)", "clerk", "", client.NotAuthorized},
		{"USERSRC(MAP)", "SET CHLAUTH(APP) TYPE(USERMAP) CLNTUSER('clerk') MCAUSER('clerk') ACTION(REPLACE)", "clerk", "", nil},
	} {
		r.MQSC(connAuth+`CHCKCLNT(REQDADM) ADOPTCTX(YES)
ALTER QMGR CONNAUTH(FILE)
ALTER CHANNEL(APP) CHLTYPE(SVRCONN) MCAUSER(' ')
%s
REFRESH SECURITY`, c.mqsc)
		if err := r.asserting(c.asserted, c.login); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", c.name, err, c.want)
		}
	}
	r.WaitLog("the password file has the asserted user", needsItsPassword)
}

func TestDeletedUserCannotBeAsserted(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.addUser("clerk")
	r.grant("PRINCIPAL('clerk')")
	check(t, qmdir.EditUsers(r.DataDir, r.Name, func(u *auth.Users) error { u.Delete("clerk"); return nil }))
	r.MQSC("ALTER CHANNEL(APP) CHLTYPE(SVRCONN) MCAUSER(' ')")
	r.MQSC("ALTER AUTHINFO(FILE) AUTHTYPE(IDPWOS) CHCKCLNT(REQDADM)\nALTER QMGR CONNAUTH(FILE)")
	r.addUser("other") // rewrites the file
	if err := r.asserting("clerk", ""); !errors.Is(err, client.NotAuthorized) {
		t.Errorf("got %v", err)
	}
	r.WaitLog("was deleted from the password file", "MCAUSER")
	lacks(t, r.findings(), "clerk")
	r.addUser("clerk")
	check(t, r.asserting("clerk", "clerk"))
	lacks(t, r.read("users"), "deleted")
}

func TestCheckReportsOnlyUsersWhoCanBeAsserted(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.addUser("clerk", "clerks")
	r.grant("PRINCIPAL('clerk')")
	r.grant("GROUP('clerks')")
	r.MQSC(`ALTER CHANNEL(APP) CHLTYPE(SVRCONN) MCAUSER(' ')
ALTER AUTHINFO(FILE) AUTHTYPE(IDPWOS) CHCKCLNT(REQDADM)
ALTER QMGR CONNAUTH(FILE)
REFRESH SECURITY`)
	if found := r.findings(); strings.Contains(found, "clerk") || !strings.Contains(found, "as shop") {
		t.Error(found)
	}
	r.withoutPasswords()
	contains(t, r.findings(), "as clerk", "as a member of clerks")
}

func TestDirectoryUserCannotBeAsserted(t *testing.T) {
	r, _ := directoryRig(t, "", "")
	r.grant("PRINCIPAL('buyer')")
	r.grant("PRINCIPAL('BUYER')")
	r.MQSC("ALTER CHANNEL(APP) CHLTYPE(SVRCONN) MCAUSER(' ')")
	for _, method := range []string{"SEARCHGRP", "OS"} {
		r.alterDirectory("CHCKCLNT(OPTIONAL) ADOPTCTX(NO) AUTHORMD(" + method + ")")
		for _, user := range []string{"buyer", "BUYER"} {
			if err := r.asserting(user, ""); !errors.Is(err, client.NotAuthorized) {
				t.Errorf("AUTHORMD(%s), %s: %v", method, user, err)
			}
			check(t, r.asserting(user, user))
		}
		check(t, r.asserting("shop", ""))
	}
	r.WaitLog("the directory has the asserted user", needsItsPassword)
}
