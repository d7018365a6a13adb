package authtest

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/directory"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

const stagingQueue = "SYSTEM.DDELAY.LOCAL.QUEUE"

// outageRig has a directory that can fail, and a connection of buyer, who may act for other users.
func outageRig(t *testing.T) (*rig, *testnet.Link, *mq.Conn) {
	t.Parallel()
	link := testnet.NewLink(t, StartSlapd(t, "", "").Addr)
	r := useDirectory(t, link.ConnName())
	r.MQSC(`DEFINE QLOCAL(WORK)
SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('buyer') AUTHADD(SETID,ALTUSR)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(WORK) PRINCIPAL('buyer') AUTHADD(PUT,GET,SETID)`)
	c, err := r.connect(as("buyer"))
	check(t, err)
	t.Cleanup(func() { c.Close() })
	return r, link, c
}

func persistentFrom(user string, report int32) *mq.Message {
	m := mq.NewText(user)
	m.User, m.Report, m.ReplyTo, m.Persistence = user, report, "ORDERS", mq.Persistent
	return m
}

var withIdentity = mq.PutOptions{Flags: mqi.MQPMO_SET_IDENTITY_CONTEXT}

func TestReportsAreHeldUntilTheDirectoryAnswers(t *testing.T) {
	testtier.Long(t)
	r, link, c := outageRig(t)
	work, err := c.Open(t.Context(), "WORK", mq.Input)
	check(t, err)
	link.Mute(false, true)
	for _, user := range []string{"trainee", "outsider"} {
		check(t, c.Put1(t.Context(), "WORK", persistentFrom(user, mqi.MQRO_COD_WITH_DATA), withIdentity))
		_, err = work.Get(t.Context(), mq.GetOptions{})
		check(t, err)
	}
	expiring := persistentFrom("stock", mqi.MQRO_EXPIRATION_WITH_DATA)
	expiring.Expiry = 100 * time.Millisecond
	check(t, c.Put1(t.Context(), "WORK", expiring, withIdentity))
	testnet.Eventually(t, "three held reports", func() bool {
		_, _ = work.Get(t.Context(), mq.GetOptions{CorrelID: mq.ID{1}}) // finds the expired message sooner than the scan
		return r.Depth(stagingQueue) == 3
	})

	r.MQSC("ALTER QLOCAL(%s) PUT(DISABLED)", stagingQueue)
	c.Close()
	link.Cut()
	r.Restart()
	r.waitStatus("ERROR")
	if sent := r.Depth("ORDERS") + r.Depth("DLQ"); sent != 0 {
		t.Fatalf("%d reports were sent without a check", sent)
	}
	link.Heal()
	r.WaitDepth("ORDERS", 2)
	r.WaitDepth("DLQ", 1)
	r.WaitLog("outsider lacks PUT")
	r.WaitDepth(stagingQueue, 0)
	r.withoutPasswords()
	feedback := map[string]int32{"trainee": mqi.MQFB_COD, "stock": mqi.MQFB_EXPIRATION}
	for range 2 {
		m := r.Get("ORDERS")
		if m.Feedback != feedback[m.User] || string(m.Body) != m.User || m.Format != "MQSTR" || m.Persistence != mq.Persistent {
			t.Errorf("wrong report: %+v", m)
		}
	}
}

func TestAlternateUserTellsAnOutageFromARefusal(t *testing.T) {
	testtier.Long(t)
	_, link, c := outageRig(t)
	open := func(user string) error {
		_, err := c.OpenWith(t.Context(), "ORDERS", mq.Output, mq.OpenOptions{AlternateUser: user})
		return err
	}
	link.Mute(false, true)
	check(t, open("shop")) // has a record of its own
	if err := open("trainee"); !errors.Is(err, mq.Reason(mqi.MQRC_SECURITY_ERROR)) {
		t.Errorf("%v, want 2063", err)
	}
	link.Cut()
	link.Heal()
	testnet.Eventually(t, "the groups of trainee", func() bool { return open("trainee") == nil })
	testnet.Eventually(t, "a refusal", func() bool { return errors.Is(open("outsider"), mq.NotAuthorized) })
}

func TestChannelKeepsMessagesOfUsersThatCannotBeChecked(t *testing.T) {
	testtier.Long(t)
	r, link, _ := outageRig(t)
	a := testnet.Start(t, "A", testnet.Options{})
	testnet.Channel(a, r.Node, "")
	r.MQSC("ALTER CHANNEL(A.QM1) CHLTYPE(RCVR) PUTAUT(CTX) MRRTY(0)")
	a.MQSC("DEFINE QREMOTE(ORDERS) RNAME(ORDERS) RQMNAME(QM1)\nSTART CHANNEL(A.QM1)")
	r.MQSC("SET AUTHREC OBJTYPE(QMGR) GROUP('sales') AUTHADD(SETALL)\nSET AUTHREC OBJTYPE(QUEUE) PROFILE(ORDERS) GROUP('sales') AUTHADD(SETALL)")
	link.Mute(false, true)
	sender := a.Connect()
	for _, user := range []string{"trainee", "buyer"} {
		check(t, sender.Put1(t.Context(), "ORDERS", persistentFrom(user, mqi.MQRO_DISCARD_MSG), withIdentity))
	}
	r.WaitFor("DISPLAY CHSTATUS(A.QM1)", "STATUS(PAUSED)")
	link.Cut()
	link.Heal()
	r.WaitDepth("ORDERS", 2)
	r.WaitDepth("DLQ", 0)
}

func TestLoginCookieOutlastsAnOutage(t *testing.T) {
	testtier.Long(t)
	r, link, _ := outageRig(t)
	browser := r.logIn("trainee")
	r.post(201, browser, "", ordersPath, "hi")
	link.Cut()
	r.waitStatus("ERROR")
	r.post(201, browser, "", ordersPath, "hi")
	r.MQSC("REFRESH SECURITY") // empties the cache
	r.post(503, browser, "", ordersPath, "hi")
}

// watchedDirectory runs on a clock that only the test advances, so a call that waits for a silent server hangs.
func watchedDirectory(t *testing.T, now clock.Clock, previous *directory.Directory, attributes map[string]string) *directory.Directory {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	d := newDirectory(t, now, previous, attributes, running.Go)
	running.Go(func() { d.Watch(t.Context()) })
	return d
}

func newDirectory(t *testing.T, now clock.Clock, previous *directory.Directory, attributes map[string]string, start func(func())) *directory.Directory {
	attributes["SECCOMM"], attributes["SHORTUSR"], attributes["BASEDNU"], attributes["AUTHORMD"] = "NO", "uid", inPeople[1:], "OS"
	config, err := directory.ParseConfig(func(k string) string { return attributes[k] })
	check(t, err)
	background := func(f func(context.Context)) { start(func() { f(t.Context()) }) }
	return directory.New(config, directory.Options{Clock: now, Log: new(zerolog.Nop()), Go: background, Previous: previous})
}

func TestProbesKeepCallsFromWaitingForASilentDirectory(t *testing.T) {
	t.Parallel()
	link, now := testnet.NewLink(t, StartSlapd(t, "", "").Addr), clock.NewFake(time.Now())
	attributes := map[string]string{"CONNAME": link.ConnName()}
	d := watchedDirectory(t, now, nil, attributes)
	if entry, err := d.FindQuickly("buyer"); err != nil || entry.User != "buyer" {
		t.Fatalf("first use: %v, %v", entry, err)
	}
	link.Mute(false, true)
	testnet.Eventually(t, "a probe to be overdue", func() bool { now.Advance(time.Second); return !d.Responsive() })
	refreshed := watchedDirectory(t, now, d, attributes)
	if refreshed.Responsive() {
		t.Error("a refresh forgot the outage")
	}
	if _, err := d.FindQuickly("trainee"); !errors.Is(err, auth.ErrUnavailable) {
		t.Errorf("a new name: %v", err)
	}
	link.Cut()
	link.Heal()
	var advanced time.Time
	testnet.Eventually(t, "a probe to succeed", func() bool {
		if time.Since(advanced) > time.Second { // a probe is overdue if the clock advances while it runs
			now.Advance(5 * time.Second)
			advanced = time.Now()
		}
		return refreshed.Responsive()
	})
	if entry, err := refreshed.FindQuickly("stock"); err != nil || entry.User != "stock" {
		t.Errorf("first use after the outage: %v, %v", entry, err)
	}
}
