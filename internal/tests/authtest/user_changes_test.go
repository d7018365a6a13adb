package authtest

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

const usersReloaded = "the users have been reloaded"

func (r *rig) editUsers(edit func(*auth.Users) error) {
	check(r.t, qmdir.EditUsers(r.DataDir, r.Name, edit))
}

func (r *rig) deleteUser(name string) {
	r.editUsers(func(u *auth.Users) error { u.Delete(name); return nil })
}

// awaitReload makes a change, and waits until the queue manager has noticed it by itself.
func (r *rig) awaitReload(change func()) {
	r.t.Helper()
	before := strings.Count(r.Log(), usersReloaded)
	change()
	testnet.Eventually(r.t, "a reload of the users", func() bool { return strings.Count(r.Log(), usersReloaded) > before })
}

const byCertificate = "HTTP with a certificate"

// logins returns, by protocol, an operation that needs the user's authority. The cookies are from the time of the call.
func (r *rig) logins(user, amqpAddr, mqttAddr string) map[string]func() error {
	put := func(c *http.Client, basicUser string) func() error {
		return func() error { return tryRequest(c, r.request(basicUser, "POST", ordersPath, strings.NewReader("hi"))) }
	}
	console := r.logIn(user)
	return map[string]func() error{
		"MQ client": func() error {
			err := r.put(as(user))
			if errors.Is(err, mq.NotAuthorized) {
				return errDenied
			}
			return err
		},
		"local socket": func() error {
			req := r.request(user, "POST", ordersPath, strings.NewReader("hi"))
			req.URL.Scheme = "http"
			return tryRequest(r.HTTP(), req)
		},
		"AMQP":                 func() error { return r.sendAMQP(amqpAddr, user, Password) },
		"MQTT":                 func() error { return r.connectMQTT(mqttAddr, user, Password) },
		"HTTP with a password": put(r.browser(), user),
		byCertificate:          put(r.browser(r.ca.Issue(user, nil)), ""),
		"REST with a token":    put(r.logIn(user), ""),
		"console":              func() error { return tryRequest(console, r.request("", "GET", "/qmgrd/overview", nil)) },
		"new login form": func() error {
			c, form := r.browser(), fmt.Sprintf(`{"username":%q,"password":%q}`, user, Password)
			if err := tryRequest(c, r.request("", "POST", loginPath, strings.NewReader(form))); err != nil {
				return err
			}
			return put(c, "")()
		},
	}
}

func TestChangedUserLosesRightsOnEveryProtocol(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	withoutGroups := func(r *rig, user string) string {
		return regexp.MustCompile(`(?m)^(`+user+`:.*:).*$`).ReplaceAllString(r.read("users"), "$1")
	}
	changes := map[string]func(r *rig, user, group string){
		"deleted": func(r *rig, user, _ string) { r.deleteUser(user) },
		"new password": func(r *rig, user, group string) {
			r.editUsers(func(u *auth.Users) error { return u.Set(user, "another password", []string{group}) })
		},
		"group withdrawn": func(r *rig, user, _ string) {
			r.editUsers(func(u *auth.Users) error { return u.Set(user, Password, nil) })
		},
		"edited in place": func(r *rig, user, _ string) { r.write("users", withoutGroups(r, user)) },
		"replaced by an older file": func(r *rig, user, _ string) {
			name := filepath.Join(r.Dir(), "users")
			info, err := os.Stat(name)
			check(r.t, err)
			r.write("users.new", strings.Replace(r.read("users"), user+":", strings.ToUpper(user)+":", 1)) // of the same size
			check(r.t, os.Chtimes(name+".new", info.ModTime(), info.ModTime()))
			check(r.t, os.Rename(name+".new", name))
		},
		"file removed": func(r *rig, _, _ string) { check(r.t, os.Remove(filepath.Join(r.Dir(), "users"))) },
	}
	for _, group := range []string{"mqm", "apps"} {
		t.Run(group, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, "")
			r.grant("GROUP('apps')")
			r.MQSC(`SET AUTHREC OBJTYPE(QMGR) GROUP('apps') AUTHADD(DSP)
SET AUTHREC OBJTYPE(TOPIC) PROFILE(SYSTEM.BASE.TOPIC) GROUP('apps') AUTHADD(PUB)
ALTER AUTHINFO(FILE) AUTHTYPE(IDPWOS) CHCKLOCL(OPTIONAL)
ALTER QMGR CONNAUTH(FILE) CHLAUTH(DISABLED)
REFRESH SECURITY`)
			amqpAddr, mqttAddr := r.startChannel("AMQP", ""), r.startChannel("MQTT", "")
			n := 0
			for name, change := range changes {
				n++
				user := fmt.Sprint("leaver", n)
				r.awaitReload(func() { r.editUsers(func(u *auth.Users) error { return u.Set(user, Password, []string{group}) }) })
				logins := r.logins(user, amqpAddr, mqttAddr)
				for protocol, try := range logins { // this also fills the caches
					if err := try(); err != nil {
						t.Fatalf("%s, before %q: %v", protocol, name, err)
					}
				}
				r.awaitReload(func() { change(r, user, group) })
				for protocol, try := range logins {
					want := errDenied
					if name == "new password" && protocol == byCertificate {
						want = nil
					}
					if err := try(); !errors.Is(err, want) {
						t.Errorf("%s, after %q: %v, want %v", protocol, name, err, want)
					}
				}
			}
		})
	}
}

func TestReloadOfUsersChangesNothingElse(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	r := newRig(t, "")
	r.grant("GROUP('apps')")
	r.MQSC("DEFINE QLOCAL(EMPTY)")
	r.addUser("stayer", "mqm")
	r.addUser("leaver", "mqm")
	cookie := r.logIn("stayer")
	waiting := r.request("leaver", "DELETE", strings.Replace(ordersPath, "ORDERS", "EMPTY", 1)+"?wait=600000", nil)
	ended, browser := make(chan error, 1), r.browser()
	go func() { ended <- tryRequest(browser, waiting) }()
	r.WaitFor("DISPLAY QLOCAL(EMPTY) IPPROCS", "IPPROCS(1)")
	r.reportsNothing()

	r.MQSC("ALTER QMGR CONNAUTH(FILE)")
	r.awaitReload(func() { r.deleteUser("leaver") })
	r.WaitLog("an HTTP request of user", "leaver", "was ended")
	<-ended
	r.admits(mq.Options{}) // FILE would require a password
	r.post(201, cookie, "", ordersPath, "hi")
	r.reports("Not in effect", "a change of CONNAUTH is not in effect")

	r.MQSC("REFRESH SECURITY")
	r.denies(mq.Options{})
	r.reportsNothing()
}

func TestUnreadableUserFileKeepsTheUsers(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	r := newRig(t, "")
	r.grant("GROUP('apps')")
	r.addUser("clerk", "apps")
	name, good := filepath.Join(r.Dir(), "users"), r.read("users")
	for cause, spoil := range map[string]func(){
		"line 3 is not name:hash:groups": func() { r.write("users", good+"oops\n") },
		"chmod 600":                      func() { check(t, os.Chmod(name, 0o644)) },
		"symbolic link":                  func() { check(t, errors.Join(os.Rename(name, name+".real"), os.Symlink(name+".real", name))) },
	} {
		spoil()
		r.reports("Users unreadable", cause)
		contains(t, r.warnings(), "the previous users remain in effect")
		r.admits(as("clerk"))
		r.awaitReload(func() {
			r.write("users.new", good)
			check(t, os.Rename(name+".new", name))
		})
		r.reportsNothing()
	}
}
