package authtest

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
)

func TestRevocationReachesOpenHTTPSConnections(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for name, revoke := range map[string]func(*rig, Certificate){
		"revoked":    func(r *rig, c Certificate) { r.write("ssl/ca.crl", r.ca.CRL(c)); r.MQSC(refreshKeys) },
		"distrusted": func(r *rig, _ Certificate) { r.write("logins.pem", NewCA(r.t).PEM()); r.MQSC(refreshKeys) },
		"deleted":    func(r *rig, _ Certificate) { r.write("users", ""); r.MQSC("REFRESH SECURITY") },
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, "")
			r.addUser("chief", "mqm")
			cert := r.ca.Issue("chief", nil)
			keptAlive := r.browser(cert)
			r.post(201, keptAlive, "", ordersPath, "hi")
			r.MQSC("DEFINE QLOCAL(EMPTY)")

			script, typing := io.Pipe()
			var open sync.WaitGroup
			defer open.Wait()
			defer typing.Close()
			for _, req := range []*http.Request{r.request("", "POST", mqscPath, script),
				r.request("", "DELETE", strings.Replace(ordersPath, "ORDERS", "EMPTY", 1)+"?wait=600000", nil),
				r.request("", "POST", "/qmgrd/get?queue=EMPTY&ack=no&wait=600000", nil)} {
				c := r.browser(cert)
				c.Timeout *= 2
				open.Go(func() {
					if resp, err := c.Do(req); err == nil {
						_, _ = io.Copy(io.Discard, resp.Body)
						resp.Body.Close()
					}
				})
			}
			r.WaitFor("DISPLAY QLOCAL(EMPTY) IPPROCS", "IPPROCS(2)")
			fmt.Fprintln(typing, "REFRESH SECURITY\nDEFINE QLOCAL(BEFORE)")
			r.WaitFor("DISPLAY QLOCAL(BEFORE)", "CURDEPTH")

			revoke(r, cert)
			fmt.Fprintln(typing, "DEFINE QLOCAL(AFTER)")
			typing.Close()
			r.post(401, keptAlive, "", ordersPath, "hi")
			r.WaitFor("DISPLAY QLOCAL(EMPTY) IPPROCS", "IPPROCS(0)")
			open.Wait()
			r.fails("DISPLAY QLOCAL(AFTER)", "AMQ8147E")
		})
	}
}

func TestHTTPLoginsAndChangesAreLogged(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.addUser("chief", "mqm")
	r.post(200, r.logIn("chief"), "", mqscPath, "STOP CHANNEL(APP)\nALTER QMGR KEYRPWD('typed-secret')")
	for range 3 {
		req := r.request("chief", "POST", mqscPath,
			strings.NewReader(`{"type":"runCommandJSON","command":"alter","qualifier":"qmgr","parameters":{"keyrpwd":"typed-secret"}}`))
		req.Header.Set("Content-Type", "application/json")
		contains(t, r.send(200, r.browser(), req), `"overallCompletionCode":0`)
	}
	r.post(200, r.browser(), "chief", "/qmgrd/backup", "")
	r.WaitLog("chief", "POST /qmgrd/backup")
	r.WaitLog("chief", "logged in", "form")
	r.WaitLog("chief", "STOP CHANNEL(APP)")
	contains(t, r.read("errors/AMQERR01.LOG"), "logged in", "STOP CHANNEL(APP)", "KEYRPWD(********)")
	if n := strings.Count(r.Log(), "KEYRPWD(********)"); n != 4 {
		t.Errorf("%d entries for one text and three JSON commands", n)
	}
	if n := strings.Count(r.Log(), "(basic)"); n != 1 {
		t.Errorf("%d entries for one user's Basic logins", n)
	}
	r.keepsSecret(Password, "typed-secret")
}

func TestOnlyIssuersOfLoginsNameUsers(t *testing.T) {
	t.Parallel()
	r, partner, staff := newRig(t, ""), NewCA(t), NewCA(t)
	r.addUser("chief", "mqm")
	r.write("ssl/trust/partner.pem", partner.PEM())
	r.write("logins.pem", staff.PEM())
	r.MQSC(refreshKeys)
	forged, genuine := partner.Issue("chief", nil), staff.Issue("chief", nil)
	r.post(401, r.browser(forged), "", ordersPath, "hi")
	r.WaitLog("is not trusted for logins", "ClientCAFile")
	r.post(401, r.browser(r.ca.Issue("chief", nil)), "", ordersPath, "hi") // from the queue manager's own CA
	r.post(201, r.browser(forged), "chief", ordersPath, "with the password")
	r.post(201, r.browser(genuine), "", ordersPath, "hi")
	r.admits(r.overTLS(forged))
	r.refuses(r.overTLS(genuine))

	r.write("logins.pem", "")
	contains(t, r.MQSC(refreshKeys), "no certificate can log in over HTTPS")
	if err := tryRequest(r.browser(genuine), r.request("", "GET", loginPath, nil)); err == nil {
		t.Error("a certificate logs in despite an empty ClientCAFile")
	}

	r.write("qm.ini", strings.Replace(r.read("qm.ini"), "ClientCAFile=logins.pem", "", 1))
	r.Restart()
	r.post(401, r.browser(forged), "", ordersPath, "hi")
}
