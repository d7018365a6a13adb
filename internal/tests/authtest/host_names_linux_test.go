package authtest

import (
	"context"
	"net"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/paths/resolve/resolvetest"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// fromHost returns a client at a loopback address, whose lookups behave as given.
func fromHost(ip, name string, reverse, forward resolvetest.Behavior) mq.Options {
	resolvetest.SetName(ip, name, reverse)
	resolvetest.SetAddress(name, ip, forward)
	return mq.Options{Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		return (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(ip)}}).DialContext(ctx, network, address)
	}}
}

func TestSecondNameServerDecidesAboutAHost(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	r := newRig(t, "")
	r.mapAddress("*.example", "USERSRC(NOACCESS)")
	r.denies(fromHost("127.0.9.1", "slow1.example", resolvetest.FirstSilent, resolvetest.Answers), "ADDRESS(*.example) USERSRC(NOACCESS)")
	r.mapAddress("*", "USERSRC(NOACCESS)")
	r.mapAddress("*.example", "USERSRC(CHANNEL)")
	r.admits(fromHost("127.0.9.2", "slow2.example", resolvetest.Answers, resolvetest.FirstSilent))
}

func TestFailedLookupRefusesOnlyWhereANameMatters(t *testing.T) {
	t.Parallel()
	const answers, fails, noName = resolvetest.Answers, resolvetest.Fails, resolvetest.NoSuchName
	const unchecked = "ADDRESS(*.example) cannot be checked"
	r, unknown := newRig(t, ""), fromHost("127.0.8.1", "a.example", fails, fails)
	r.MQSC("SET CHLAUTH(APP) TYPE(USERMAP) CLNTUSER('other') ADDRESS('*.example') USERSRC(NOACCESS)")
	for _, harmless := range []string{"USERSRC(NOACCESS) WARN(YES)", "USERSRC(CHANNEL)", "MCAUSER('shop') CHCKCLNT(REQDADM)"} {
		r.mapAddress("*.example", harmless)
		r.admits(unknown)
	}
	r.WaitLog("AMQ9788W", "127.0.8.1")
	for _, decisive := range []string{"MCAUSER('guest')", "USERSRC(CHANNEL) CHCKCLNT(REQUIRED)", "USERSRC(NOACCESS)"} {
		r.mapAddress("*.example", decisive)
		r.postpones(unknown, unchecked)
		r.fails("DISPLAY CHLAUTH(APP) MATCH(RUNCHECK) ADDRESS('127.0.8.1') CLNTUSER('x')", unchecked)
	}
	r.postpones(fromHost("127.0.8.2", "b.example", answers, fails), unchecked)
	r.admits(fromHost("127.0.8.3", "c.test", answers, fails))
	r.admits(fromHost("127.0.8.4", "d.example", noName, answers))
	r.admits(fromHost("127.0.8.5", "e.example", answers, noName))

	r.mapAddress("*", "USERSRC(NOACCESS)")
	r.denies(unknown, "ADDRESS(*) USERSRC(NOACCESS)")
	r.mapAddress("*.example", "USERSRC(CHANNEL)")
	r.postpones(unknown, unchecked)
	r.mapAddress("*.example", "USERSRC(NOACCESS)")
	r.mapAddress("127.0.8.*", "USERSRC(CHANNEL)")
	r.admits(unknown)
}

func TestFailedLookupDoesNotAdmitABlockedPartner(t *testing.T) {
	t.Parallel()
	r, sender := newRig(t, ""), testnet.Start(t, "A", testnet.Options{})
	testnet.Channel(sender, r.Node, "LOCLADDR('127.0.7.1') CONNAME('"+r.ConnName()+"')")
	r.MQSC("SET CHLAUTH(A.QM1) TYPE(ADDRESSMAP) ADDRESS('*.example') USERSRC(NOACCESS)")
	resolvetest.SetName("127.0.7.1", "partner.example", resolvetest.Fails)
	if out, err := sender.TryMQSC("PING CHANNEL(A.QM1)"); err == nil {
		t.Fatal(out)
	}
	r.WaitLog("AMQ9777E", "cannot be checked")
	resolvetest.SetName("127.0.7.1", "partner.example", resolvetest.NoSuchName)
	sender.MQSC("PING CHANNEL(A.QM1)")
}
