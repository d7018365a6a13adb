package group_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/network/group/direct"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// setDirect changes the group's mode, and waits until the members know it.
func setDirect(t testing.TB, mode direct.Mode, members ...*member) {
	t.Helper()
	_, err := node.Direct(t.Context(), members[0].config, mode)
	check(t, err)
	for _, m := range members {
		m.WaitFor("DISPLAY GROUP", "DIRECT("+strings.ToUpper(string(mode))+")")
	}
}

// sentDirectly returns DIRMSGS for another member.
func (m *member) sentDirectly(to *member) string {
	return m.Attr("DISPLAY GROUP WHERE(QMNAME EQ "+to.Name+")", "DIRMSGS")
}

// awaitLink sends messages of its own until one has gone directly.
func (m *member) awaitLink(t testing.TB, to *member) {
	t.Helper()
	to.MQSC("DEFINE QLOCAL(WARM) REPLACE")
	m.MQSC("DEFINE QREMOTE(TO.WARM) RNAME(WARM) RQMNAME(%s) REPLACE", to.Name)
	before := m.sentDirectly(to)
	testnet.Eventually(t, "a direct delivery", func() bool {
		m.PutMessage("TO.WARM", persistent("warm"))
		to.Get("WARM")
		return m.sentDirectly(to) != before
	})
}

func TestDirectDeliveryIsOnUntilTurnedOff(t *testing.T) {
	t.Parallel()
	a, b := startPair(t, node.Config{})
	defineTraffic(a, b)
	a.WaitFor("DISPLAY GROUP", "DIRECT(ON)")
	equal(t, strings.Contains(fmt.Sprint(a.Explain("queue=NEXT").Steps), "directly, if the target is active"), true)
	next := a.Trace("queue=NEXT")
	path := func(m *mq.Message) string {
		check(t, m.Properties.Set("color", "red"))
		m.Priority, m.Expiry = 7, time.Hour
		sender := a.open(t, "NEXT", mq.Output)
		check(t, sender.send(m))
		sender.end()
		got := b.Get("INBOX")
		equal(t, fmt.Sprint(got.MsgID, got.Priority, got.Properties.String("color"), got.Expiry > 0 && got.Expiry <= time.Hour),
			fmt.Sprint(m.MsgID, 7, "red", true))
		return next().Path
	}
	testnet.Eventually(t, "a direct delivery", func() bool { return path(persistent("kept")) == "direct" })
	equal(t, a.sentDirectly(b), "1")
	testnet.Eventually(t, "a nonpersistent one", func() bool { return path(mq.NewText("volatile")) == "direct" })
	setDirect(t, direct.Off, a, b)
	equal(t, path(persistent("kept")), "etcd")
	setDirect(t, direct.On, a, b)
	testnet.Eventually(t, "a direct delivery again", func() bool { return path(mq.NewText("volatile")) == "direct" })
}

// The target's commit would need etcd, or a link of its own.
func TestFramesThatNeedSharedWorkGoThroughEtcd(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a, b := startPair(t, node.Config{})
	defineTraffic(a, b)
	a.share("SHARED", "")
	for remote, arrives := range map[string]string{"SHARED": "SHARED", "NEXT": "INBOX"} {
		a.MQSC("DEFINE QREMOTE(OUT) RNAME(%s) RQMNAME(%s) REPLACE", remote, b.Name)
		a.awaitLink(t, b)
		before := a.sentDirectly(b)
		a.PutMessage("OUT", persistent(remote))
		equal(t, a.sentDirectly(b), before)
		equal(t, string(a.Get(arrives).Body), remote)
		a.WaitDepth(sharedXmitQ, 0)
		wantTexts(t, a.Drain(arrives))
	}
}

func TestLinkNeedsTheGroupKey(t *testing.T) {
	t.Parallel()
	a := startGroup(t, 1, node.Config{}, testnet.Options{})[0]
	key, err := tls.LoadX509KeyPair(a.config.Path(node.KeyFile), a.config.Path(node.KeyFile))
	check(t, err)
	answers := func(certificates ...tls.Certificate) bool {
		conn, err := tls.Dial("tcp", a.config.Listen, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"qmgrd-direct/1"}, Certificates: certificates})
		if err != nil {
			return false
		}
		defer conn.Close()
		_, _ = conn.Write(new(direct.Frame).Append(nil)) // the read fails too
		_, err = io.ReadFull(conn, make([]byte, 1))
		return err == nil
	}
	testnet.Eventually(t, "an answer to a member", func() bool { return answers(key) })
	equal(t, answers(), false)
}
