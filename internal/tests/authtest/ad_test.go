package authtest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestActiveDirectory(t *testing.T) {
	d := startDomain(t)
	lookup, buyer := d.addUser("lookup"), d.addUser("buyer")
	d.addGroup("sales", buyer, d.addGroup("trainees", d.addUser("trainee")), d.addUser("thirteenchars"))
	d.addUser("outsider")

	t.Run("logins and groups", func(t *testing.T) {
		r := d.queueManager(t, lookup)
		for i := range 120 {
			d.addGroup(fmt.Sprint("team", i), buyer)
		}
		r.grant("GROUP('Domain Users')")
		for _, method := range []string{"SEARCHGRP) FINDGRP('member'", "SEARCHUSR) FINDGRP('memberOf'"} {
			r.alterDirectory("AUTHORMD(" + method + ")")
			r.admits(as("buyer"))
			r.admits(as("trainee"))
			r.denies(as("outsider"), "lacks CONNECT") // its primary group is not found
		}
		r.denies(mq.Options{User: "buyer"}, "password is empty")
		r.denies(as("thirteenchars"), "longer than 12")
		r.alterDirectory("USRFIELD('userPrincipalName')")
		r.admits(as("buyer@corp.example"))
	})

	t.Run("sessions end when a bind would be refused", func(t *testing.T) {
		set := func(attribute, value string) func(string) {
			return func(dn string) { replace(t, d.conn, dn, attribute, value) }
		}
		changes := map[string]func(dn string){
			"disabled":    set("userAccountControl", "514"),
			"expired":     set("accountExpires", "130000000000000000"),
			"smartcard":   set("userAccountControl", "262656"),
			"mustchange":  set("pwdLastSet", "0"),
			"newpassword": set("unicodePwd", unicodePassword("another-secret")),
			"offhours":    set("logonHours", strings.Repeat("\x00", 21)),
			"locked": func(dn string) {
				for range 5 {
					_ = d.bind(dn, "guess")
				}
			},
		}
		users, members := map[string]string{}, []string{d.addUser("unchanged")}
		for name := range changes {
			users[name] = d.addUser(name)
			members = append(members, users[name])
		}
		d.addGroup("mq-admins", members...)
		r := d.queueManager(t, lookup)
		unchanged := r.logIn("unchanged")
		for name, change := range changes {
			console := r.logIn(name)
			r.post(200, console, "", mqscPath, "DISPLAY QMGR")
			change(users[name])
			if d.bind(users[name], Password) == nil {
				t.Errorf("%s: the directory still accepts the password", name)
			}
			if name == "disabled" { // the others do not wait for the entry to be read again
				testnet.Eventually(t, "the session to end", func() bool { return r.status(console) == 401 })
			}
			r.MQSC("REFRESH SECURITY")
			r.post(401, console, "", mqscPath, "DISPLAY QMGR")
			r.send(401, console, r.request("", "GET", "/qmgrd/export", nil))
		}
		r.post(200, unchanged, "", mqscPath, "DISPLAY QMGR")
	})

	t.Run("a wrong LDAPPWD does not lock the account", func(t *testing.T) {
		r := d.queueManager(t, lookup)
		r.admits(as("buyer"))
		r.alterDirectory("LDAPPWD('outdated-secret')")
		r.failFiftyLogins("buyer")
		if failures := d.read(lookup, "badPwdCount"); failures != "1" {
			t.Errorf("the directory counts %s failures, want 1", failures)
		}
		r.alterDirectory("LDAPPWD('" + Password + "')")
		r.admits(as("buyer"))
	})
}
