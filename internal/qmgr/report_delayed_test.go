package qmgr

import (
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// stalledDirectory answers no lookup until ended is closed.
type stalledDirectory struct {
	auth.UserDirectory
	ended <-chan struct{}
}

func (stalledDirectory) Canonical(name string) string { return name }

func (d stalledDirectory) Cached(string) (auth.Entry, <-chan struct{}, error) {
	return auth.Entry{}, d.ended, auth.ErrUnavailable
}

func (d stalledDirectory) FindQuickly(string) (auth.Entry, error) {
	<-d.ended
	return auth.Entry{}, auth.ErrUnavailable
}

func (d stalledDirectory) Directory(*Def) (auth.UserDirectory, error) { return d, nil }
func (stalledDirectory) Tokens() auth.TokenVerifier                   { return nil }

func stallDirectory(t *testing.T, r *rig) {
	r.ok("DEFINE AUTHINFO(LDAP) AUTHTYPE(IDPWLDAP) CONNAME('localhost') SHORTUSR('uid') BASEDNU('dc=x') AUTHORMD(SEARCHUSR) FINDGRP('memberOf')")
	r.ok("ALTER QMGR CONNAUTH(LDAP)")
	r.m.opt.Identities = stalledDirectory{ended: t.Context().Done()}
	r.m.access = newAccess(r.m)
	wantRC(t, r.m.access.Load(bg), 0)
}

func TestDelayedPublicationDoesNotWaitForTheDirectory(t *testing.T) {
	r := newRig(t, started)
	r.ok("DEFINE QLOCAL(REPORTS)")
	r.ok("SET AUTHREC OBJTYPE(QUEUE) PROFILE(REPORTS) PRINCIPAL('clerk') AUTHADD(PUT)")
	q, _ := r.managed(r.c, "t/a", 0)
	od := mqi.DefaultOD()
	od.Version, od.ObjectType, od.ObjectString = 4, mqi.MQOT_TOPIC, "t/a"
	h, err := r.c.Open(bg, &od, mqi.MQOO_OUTPUT|mqi.MQOO_SET_IDENTITY_CONTEXT)
	wantRC(t, err, 0)
	_, err = tryDelayed(r.c, h, 1000, "news", mqi.MQPMO_SET_IDENTITY_CONTEXT, func(md *mqi.MD) {
		md.UserIdentifier, md.Report, md.ReplyToQ = "clerk", mqi.MQRO_EXCEPTION, "REPORTS"
	})
	wantRC(t, err, 0)
	stallDirectory(t, r)
	r.advance(2 * time.Second)
	if text, md := r.arrives(r.c, q); text != "news" || md.Report != mqi.MQRO_EXCEPTION {
		t.Errorf("%q with report options %#x", text, md.Report)
	}
}

func TestOwnRecordsNeedNoLookup(t *testing.T) {
	r := newRig(t, started)
	r.ok("DEFINE QLOCAL(ORDERS)")
	r.ok("DEFINE QLOCAL(FAR) USAGE(XMITQ)")
	r.ok("SET AUTHREC OBJTYPE(QUEUE) PROFILE(ORDERS) PRINCIPAL('clerk') AUTHADD(PUT)")
	r.ok("SET AUTHREC OBJTYPE(RQMNAME) PROFILE(FAR) PRINCIPAL('clerk') AUTHADD(PUT)")
	stallDirectory(t, r)
	if rc := r.c.MayPutAs("test", "clerk", "ORDERS", ""); rc != 0 {
		t.Errorf("reason %d", rc)
	}
	od := mqi.DefaultOD()
	od.ObjectName, od.ObjectQMgrName, od.AlternateUserID = "ORDERS", "FAR", "clerk"
	_, err := r.c.Open(bg, &od, mqi.MQOO_OUTPUT|mqi.MQOO_ALTERNATE_USER_AUTHORITY)
	wantRC(t, err, 0)
}

func TestDelayedMessageThatBecomesAPublicationIsChecked(t *testing.T) {
	r := newRig(t, started)
	r.ok("DEFINE QLOCAL(REPORTS)")
	r.ok("DEFINE QLOCAL(NEWS)")
	r.ok("DEFINE TOPIC(NEWS) TOPICSTR('t/a')")
	q, _ := r.managed(r.c, "t/a", 0)
	od := mqi.DefaultOD()
	od.ObjectName = "NEWS"
	h, err := r.c.Open(bg, &od, mqi.MQOO_OUTPUT|mqi.MQOO_SET_IDENTITY_CONTEXT)
	wantRC(t, err, 0)
	_, err = tryDelayed(r.c, h, 1000, "news", mqi.MQPMO_SET_IDENTITY_CONTEXT, func(md *mqi.MD) {
		md.UserIdentifier, md.Report, md.ReplyToQ = "clerk", mqi.MQRO_EXCEPTION, "REPORTS"
	})
	wantRC(t, err, 0)
	wantRC(t, r.c.Close(bg, h, mqi.MQCO_NONE), 0)
	r.ok("DELETE QLOCAL(NEWS)")
	r.ok("DEFINE QALIAS(NEWS) TARGTYPE(TOPIC) TARGET(NEWS)")
	stallDirectory(t, r)
	r.advance(2 * time.Second)
	if text, md := r.arrives(r.c, q); text != "news" || md.Report != 0 {
		t.Errorf("%q with report options %#x", text, md.Report)
	}
}
