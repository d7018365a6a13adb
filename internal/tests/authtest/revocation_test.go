package authtest

import (
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-ldap/ldap/v3"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestRefusedUserLosesRequestsInProgress(t *testing.T) {
	testtier.Long(t)
	s := lockingSlapd(t)
	conn := s.manager()
	defer conn.Close()
	replace(t, conn, "uid=buyer"+inPeople, "userPassword", Password) // sets pwdChangedTime, which a failed login leaves alone
	r := useDirectory(t, testnet.ConnName(s.Addr))
	r.MQSC("DEFINE QLOCAL(WORK)\nSET AUTHREC OBJTYPE(QUEUE) PROFILE(WORK) GROUP('sales') AUTHADD(GET,INQ,BROWSE)")
	r.grant("PRINCIPAL('outsider')")
	r.MQSC("SET AUTHREC OBJTYPE(QUEUE) PROFILE(WORK) PRINCIPAL('outsider') AUTHADD(GET,INQ,BROWSE)")
	workPath := strings.Replace(ordersPath, "ORDERS", "WORK", 1)
	var open sync.WaitGroup
	t.Cleanup(open.Wait)
	waitForMessages := func(c *http.Client, basicUser string) {
		patient := *c
		patient.Timeout = 0
		for _, req := range []*http.Request{r.request(basicUser, "DELETE", workPath+"?wait=600000", nil),
			r.request(basicUser, "POST", "/qmgrd/get?queue=WORK&ack=no&wait=600000", nil)} {
			open.Go(func() {
				if resp, err := patient.Do(req.WithContext(t.Context())); err == nil {
					_, _ = io.Copy(io.Discard, resp.Body)
					resp.Body.Close()
				}
			})
		}
	}
	waiting := func(n string) { t.Helper(); r.WaitFor("DISPLAY QLOCAL(WORK) IPPROCS", "IPPROCS("+n+")") }
	const mail = "mail=purchasing.desk@example.org"
	basic, deleted, locked := r.browser(), r.logIn("trainee"), r.logIn("outsider")
	waitForMessages(basic, mail)
	waitForMessages(deleted, "")
	waitForMessages(locked, "")
	waiting("6")

	guess := r.request("", "GET", loginPath, nil)
	guess.SetBasicAuth(mail, "guess")
	r.send(401, basic, guess) // ends nothing

	check(t, conn.Del(ldap.NewDelRequest("uid=trainee"+inPeople, nil)))
	replace(t, conn, "uid=outsider"+inPeople, "pwdAccountLockedTime", "000001010000Z")
	time.Sleep(10 * time.Second) // the age up to which an entry may be used
	r.post(401, deleted, "", ordersPath, "hi")
	waiting("4")
	r.post(401, locked, "", ordersPath, "hi")
	waiting("2")

	check(t, conn.Del(ldap.NewDelRequest("uid=buyer"+inPeople, nil)))
	r.post(401, basic, mail, ordersPath, "hi")
	waiting("0")
	open.Wait()
	req := r.request("", "POST", workPath, strings.NewReader("kept"))
	req.URL.Scheme = "http"
	r.send(201, r.HTTP(), req)
	r.WaitDepth("WORK", 1)
}
