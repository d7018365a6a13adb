package authtest

import (
	"encoding/binary"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// setMaxHandles sends a PCF command whose reply goes to ORDERS. A blank user is the connection's own.
func (r *rig) setMaxHandles(c *mq.Conn, user string, n int32) {
	body, _ := binary.Append(nil, binary.LittleEndian, []int32{mqi.MQCFT_COMMAND, 36, 1, mqi.MQCMD_CHANGE_Q_MGR, 1, 1, 0, 0, 1,
		mqi.MQCFT_INTEGER, 16, mqi.MQIA_MAX_HANDLES, n})
	m, o := mq.NewMessage(body), mq.PutOptions{}
	m.Format, m.Encoding, m.Type, m.ReplyTo = "MQADMIN", 546, mqi.MQMT_REQUEST, "ORDERS"
	if user != "" {
		m.User, o.Flags = user, mqi.MQPMO_SET_IDENTITY_CONTEXT
	}
	check(r.t, c.Put1(r.t.Context(), "SYSTEM.ADMIN.COMMAND.QUEUE", m, o))
}

// connectOperator lets the group sales change the queue manager, and connects as its member buyer.
func (r *rig) connectOperator() *mq.Conn {
	r.MQSC(`SET AUTHREC OBJTYPE(QMGR) GROUP('sales') AUTHADD(CHG,DSP,SETID)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(SYSTEM.ADMIN.COMMAND.QUEUE) GROUP('sales') AUTHADD(PUT,SETID)`)
	c, err := r.connect(as("buyer"))
	check(r.t, err)
	r.t.Cleanup(func() { c.Close() })
	return c
}

func TestConnectedUserKeepsGroupsUntilTheDirectoryAnswers(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	s := StartSlapd(t, "", "")
	link := testnet.NewLink(t, s.Addr)
	r := useDirectory(t, link.ConnName())
	c := r.connectOperator()
	link.Mute(false, true)
	r.MQSC("REFRESH SECURITY")
	r.setMaxHandles(c, "", 701)
	r.WaitFor("DISPLAY QMGR MAXHANDS", "MAXHANDS(701)")

	link.Heal()
	s.Delete("cn=sales" + inGroups)
	r.MQSC("REFRESH SECURITY")
	r.denies(as("buyer"), "lacks CONNECT")
	r.setMaxHandles(c, "", 702)
	r.WaitLog("buyer lacks", "CHG")
}

func TestPasswordsInPCFCommandsAreNotLogged(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	send := func(command int32, params ...mqi.CFParam) {
		pcf := mqi.CFMsg{Type: mqi.MQCFT_COMMAND, Version: 1, Command: command, MsgSeqNumber: 1, Control: mqi.MQCFC_LAST, Params: params}
		body, err := pcf.Append(nil, mqi.Coding{Encoding: 546, CCSID: 1208})
		check(t, err)
		m := mq.NewMessage(body) // a datagram, so that its faults are logged
		m.Format, m.Encoding = "MQADMIN", 546
		c, err := r.connect(as("chief"))
		check(t, err)
		defer c.Close()
		check(t, c.Put1(t.Context(), "SYSTEM.ADMIN.COMMAND.QUEUE", m, mq.PutOptions{}))
	}
	r.MQSC("ALTER QMGR CONNAUTH(FILE)\nSET CHLAUTH(APP) TYPE(BLOCKUSER) USERLIST('nobody')")
	r.addUser("chief", "mqm")
	tooLong := strings.Repeat("canary", 200)
	for _, password := range []string{"canary", tooLong} {
		send(mqi.MQCMD_CHANGE_Q_MGR, mqi.CFString(mqi.MQCA_SSL_KEY_REPO_PASSWORD, password))
	}
	send(mqi.MQCMD_CHANGE_Q_MGR, mqi.CFString(mqi.MQCA_SSL_CRYPTO_HARDWARE, "GSK_PKCS11=a;b;canary;"))
	for _, text := range []string{"('canary')", "('" + tooLong + "')", "(two canary)", "('it'canary')", "=canary", " canary", "(one)canary"} {
		send(mqi.MQCMD_ESCAPE, mqi.CFInt(mqi.MQIACF_ESCAPE_TYPE, mqi.MQET_MQSC), mqi.CFString(mqi.MQCACF_ESCAPE_TEXT, "ALTER QMGR KEYRPWD"+text))
	}
	r.WaitDepth("SYSTEM.ADMIN.COMMAND.QUEUE", 0)
	r.WaitLog("a command server message was")
	r.keepsSecret("canary")
}

// With the invariants tag, this also shows that no lock is held during the lookup.
func TestReportsHaveTheDirectoryGroupsOfTheirUser(t *testing.T) {
	r, _ := directoryRig(t, "", "")
	r.MQSC("DEFINE QLOCAL(WORK)")
	r.MQSC("SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('buyer') AUTHADD(SETID)\n" +
		"SET AUTHREC OBJTYPE(QUEUE) PROFILE(WORK) PRINCIPAL('buyer') AUTHADD(PUT,GET,SETID)")
	c, err := r.connect(as("buyer"))
	check(t, err)
	defer c.Close()
	work, err := c.Open(t.Context(), "WORK", mq.Input)
	check(t, err)
	deliver := func(user string) {
		m := mq.NewText("hi")
		m.User, m.Report, m.ReplyTo = user, mqi.MQRO_COD, "ORDERS"
		check(t, c.Put1(t.Context(), "WORK", m, mq.PutOptions{Flags: mqi.MQPMO_SET_IDENTITY_CONTEXT}))
		r.MQSC("REFRESH SECURITY") // empties the cache
		_, err := work.Get(t.Context(), mq.GetOptions{})
		check(t, err)
	}
	deliver("outsider")
	r.WaitLog("outsider lacks PUT")
	if depth := r.Depth("ORDERS"); depth != 0 {
		t.Errorf("%d reports for a user outside the group", depth)
	}
	deliver("trainee")
	r.WaitDepth("ORDERS", 1)
}
