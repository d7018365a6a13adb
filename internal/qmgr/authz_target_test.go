package qmgr

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/store"
)

func (r *authRig) joeMay(may bool, text string) {
	r.t.Helper()
	if reply := r.asJoe(text); reply.Failed() == may || !may && reply.RC != int32(mqi.MQRC_NOT_AUTHORIZED) {
		r.t.Errorf("%s: %s", text, replyText(reply))
	}
}

func TestAttributesNeedAuthorityForTheirTarget(t *testing.T) {
	const channel = "ALTER CHANNEL(OWN.%s) CHLTYPE(%[1]s) %s"
	for _, c := range []struct{ command, objType, profile, tooLittle, enough string }{
		{"ALTER QLOCAL(OWN.Q) STREAMQ(SECRET)", "QUEUE", "SECRET", "PUT,DSP", "CHG"},
		{"DEFINE QLOCAL(OWN.NEW) STREAMQ(SECRET)", "QUEUE", "SECRET", "DSP", "CHG"},
		{"DEFINE QLOCAL(OWN.NEW) LIKE(OWN.STREAMS)", "QUEUE", "SECRET", "DSP", "CHG"},
		{"DEFINE QMODEL(OWN.NEW) STREAMQ(SECRET)", "QUEUE", "SECRET", "DSP", "CHG"},
		{"ALTER QLOCAL(OWN.Q) BOQNAME(SECRET)", "QUEUE", "SECRET", "GET", "PUT"},
		{"ALTER QLOCAL(OWN.Q) INITQ(SECRET)", "QUEUE", "SECRET", "GET", "PUT"},
		{"ALTER QLOCAL(OWN.STREAMS) PROCESS(OTHER)", "QUEUE", "SECRET", "GET", "PUT"},
		{"ALTER QLOCAL(OWN.Q) USAGE(XMITQ) CLCHNAME(TO.FAR)", "CHANNEL", "TO.FAR", "DSP", "CHG"},
		{"DEFINE QALIAS(OWN.NEW) TARGET(SECRET)", "QUEUE", "SECRET", "PUT", "GET,BROWSE"},
		{"DEFINE QALIAS(OWN.NEW) TARGET(NEWS) TARGTYPE(TOPIC)", "TOPIC", "NEWS", "SUB", "PUB"},
		{"DEFINE QREMOTE(OWN.NEW) RNAME(SECRET) RQMNAME(QM1)", "QUEUE", "SECRET", "GET", "PUT"},
		{"DEFINE QREMOTE(OWN.NEW) RNAME(X) RQMNAME(FAR) XMITQ(SECRET)", "QUEUE", "SECRET", "GET", "PUT"},
		{"DEFINE QREMOTE(OWN.NEW) RNAME(X) RQMNAME(FAR)", "RQMNAME", "FAR", "PASSALL", "PUT"},
		{"DEFINE QREMOTE(OWN.NEW) RQMNAME(QM1)", "QMGR", "self", "DSP", "CHG"},
		{"DEFINE QREMOTE(OWN.NEW)", "QMGR", "self", "DSP", "CHG"},
		{"DEFINE TOPIC(OWN.NEW) TOPICSTR(T) MDURMDL(SECRET)", "QUEUE", "SECRET", "DSP", "PUT"},
		{"ALTER PROCESS(OWN.P) APPLICID('/bin/sh')", "QUEUE", "SECRET", "GET", "PUT"},
		{"DEFINE SERVICE(OWN.NEW) STARTCMD('/bin/sh')", "QMGR", "self", "DSP,ALTUSR", "SYSTEM"},
		{fmt.Sprintf(channel, "SDR", "CONNAME('localhost(2)')"), "QUEUE", "SECRET", "PUT", "GET"},
		{fmt.Sprintf(channel, "SVRCONN", "MCAUSER('eve')"), "QMGR", "self", "DSP", "ALTUSR"},
		{fmt.Sprintf(channel, "SVRCONN", "MCAUSER('root')"), "QMGR", "self", "ALTUSR", "CHG"},
		{"DEFINE CHANNEL(OWN.NEW) CHLTYPE(SVRCONN)", "QMGR", "self", "DSP", "ALTUSR"},
		{"DEFINE CHANNEL(OWN.NEW) CHLTYPE(RCVR)", "QMGR", "self", "ALTUSR", "CHG"},
	} {
		r := newAuthRig(t)
		for _, objType := range strings.Fields("QUEUE TOPIC PROCESS SERVICE CHANNEL") {
			r.grant(objType, "OWN.**", "CHG,DSP")
			r.grant(objType, "@class", "CRT")
		}
		r.ok("DEFINE QLOCAL(SECRET)")
		r.ok("DEFINE QLOCAL(OWN.Q)")
		r.ok("DEFINE QLOCAL(OWN.STREAMS) STREAMQ(SECRET) INITQ(SECRET) PROCESS(OWN.P)")
		r.ok("DEFINE PROCESS(OWN.P)")
		r.ok("DEFINE CHANNEL(OWN.SDR) CHLTYPE(SDR) XMITQ(SECRET) CONNAME('localhost(1)')")
		r.ok("DEFINE CHANNEL(OWN.SVRCONN) CHLTYPE(SVRCONN)")
		r.joeMay(true, "ALTER QLOCAL(OWN.STREAMS) DESCR('the targets stay') STREAMQ(SECRET)")
		r.joeMay(true, "DEFINE CHANNEL(OWN.RCVR) CHLTYPE(RCVR) MCAUSER('joe')")
		r.grant(c.objType, c.profile, c.tooLittle)
		r.joeMay(false, c.command)
		r.grant(c.objType, c.profile, c.enough)
		r.joeMay(true, c.command)
	}
}

func TestCreatorCommandsItsDynamicQueue(t *testing.T) {
	r := newAuthRig(t)
	r.ok("DEFINE QMODEL(A.MODEL) DEFTYPE(TEMPDYN)")
	r.grant("QUEUE", "A.MODEL", "GET,DSP")
	od := openType(mqi.MQOT_Q, "A.MODEL")
	od.DynamicQName = "OWN"
	_, err := r.c.Open(bg, od, mqi.MQOO_INPUT_SHARED)
	wantRC(t, err, 0)
	r.joeMay(true, "DISPLAY QLOCAL(OWN)")
	r.joeMay(true, "ALTER QLOCAL(OWN) MAXDEPTH(9)")
	r.joeMay(false, "ALTER QLOCAL(OWN) USAGE(XMITQ)")
	r.joeMay(false, "ALTER QLOCAL(OWN) CLUSTER(C)")
	second := openType(mqi.MQOT_Q, "A.MODEL")
	second.DynamicQName = "PAYROLL"
	_, err = r.c.Open(bg, second, mqi.MQOO_INPUT_SHARED)
	wantRC(t, err, 0)
	r.joeMay(false, "ALTER QLOCAL(OWN) STREAMQ(PAYROLL)")
	r.joeMay(false, "ALTER QLOCAL(OWN) BOQNAME(PAYROLL)")
	if reply := r.asJoe("CLEAR QLOCAL(OWN)"); reply.RC == int32(mqi.MQRC_NOT_AUTHORIZED) {
		t.Error(replyText(reply))
	}
	server, err := r.m.Connect(bg, auth.System("mqm"), ConnectOptions{})
	wantRC(t, err, 0)
	for user, want := range map[string]mqi.RC{"joe": 0, "eve": mqi.MQRC_NOT_AUTHORIZED} {
		reply := openType(mqi.MQOT_Q, "OWN")
		reply.AlternateUserID = user
		_, err = server.Open(bg, reply, mqi.MQOO_OUTPUT|mqi.MQOO_ALTERNATE_USER_AUTHORITY)
		wantRC(t, err, want)
	}
}

func TestSubscriptionByIdentifierNeedsItsOwnTopic(t *testing.T) {
	r := newAuthRig(t)
	r.ok("DEFINE TOPIC(NEWS) TOPICSTR('news')")
	r.grant("TOPIC", "NEWS", "CTRL")
	for topic, may := range map[string]bool{"news/a": true, "other": false} {
		r.ok("DEFINE SUB(S) TOPICSTR('" + topic + "') DESTCLAS(MANAGED)")
		r.joeMay(may, "DELETE SUB SUBID("+r.m.Lookup(ClassSub, "S").Def().Get("SUBID")+")")
		r.cmd("DELETE SUB(S)")
	}
}

func TestLocalUserGetsOnlyItsOwnRecords(t *testing.T) {
	r := newAuthRig(t)
	for _, objType := range []string{"NAMELIST", "PROCESS", "SERVICE"} { // as an earlier release left them
		r.ok(fmt.Sprintf("SET AUTHREC OBJTYPE(%s) PROFILE(SYSTEM.DEFAULT.%[1]s) GROUP('users') AUTHADD(ALL)", objType))
	}
	for _, group := range []string{"users", "mqm"} { // the command server would give the name that group's authority
		_, err := r.m.access.AdmitLocal(bg, auth.Identity{User: "joe", UID: 1002, Groups: []string{group, "staff"}}, access.Credentials{})
		wantRC(t, err, mqi.MQRC_NOT_AUTHORIZED)
	}
	peer := auth.Identity{User: "joe", UID: 1002, Groups: []string{"staff"}}
	if id, err := r.m.access.AdmitLocal(bg, peer, access.Credentials{}); err != nil || fmt.Sprint(id.Groups) != "[staff]" {
		t.Errorf("%+v, %v", id, err)
	}
	wantRC(t, r.host.users.SetForDevelopment("joe", "secret", []string{"apps"}), 0)
	r.ok("REFRESH SECURITY")
	_, err := r.m.access.AdmitLocal(bg, peer, access.Credentials{})
	wantRC(t, err, mqi.MQRC_NOT_AUTHORIZED)
	for _, check := range []string{"OPTIONAL", "NONE"} {
		r.ok("ALTER AUTHINFO(SYSTEM.DEFAULT.AUTHINFO.IDPWOS) AUTHTYPE(IDPWOS) FAILDLAY(0) CHCKLOCL(" + check + ")")
		r.ok("REFRESH SECURITY")
		id, err := r.m.access.AdmitLocal(bg, peer, access.Credentials{Given: true, User: "joe", Password: "secret"})
		if err != nil || fmt.Sprint(id.Groups) != "[apps]" {
			t.Errorf("with the password and CHCKLOCL(%s): %+v, %v", check, id, err)
		}
		_, err = r.m.access.AdmitLocal(bg, peer, access.Credentials{Given: true, User: "joe", Password: "wrong"})
		wantRC(t, err, mqi.MQRC_NOT_AUTHORIZED)
	}
}

func TestLackOfDescriptorsIsNotAFullDisk(t *testing.T) {
	r := newRig(t)
	r.define("QLOCAL", "Q")
	h := r.openQ(r.c, "Q", inOut)
	r.fault.fail = func(*store.Tx) error {
		return errors.Join(store.ErrFull, &fs.PathError{Op: "open", Path: "log", Err: syscall.EMFILE})
	}
	_, err := tryPut(r.c, h, "m", 0, persistent)
	r.fault.fail = nil
	wantRC(t, err, mqi.MQRC_RESOURCE_PROBLEM)
	if log := r.log.String(); r.m.DiskFull() || strings.Contains(log, "AMQ7463E") || !strings.Contains(log, "file descriptors") {
		t.Error(log)
	}
}
