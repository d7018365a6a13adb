package web

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

func TestManualBackoutIsInTheChangeLog(t *testing.T) {
	s, ctx := newServer(t), t.Context()
	s.opt.Changes = changelog.New(t.TempDir(), changelog.FileSize, time.Now, func(err error) { t.Error(err) })
	s = New(s.opt)
	defer s.opt.Changes.Close()
	c, err := s.opt.Manager.Connect(ctx, auth.System("app"), qmgr.ConnectOptions{})
	if err != nil {
		t.Fatal(err)
	}
	x := qmgr.XID{Format: 1, Global: "g", Branch: "b"}
	od, md, pmo := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultPMO()
	od.ObjectName, pmo.Options = "SYSTEM.DEFAULT.LOCAL.QUEUE", mqi.MQPMO_SYNCPOINT
	if c.XAOpen(ctx, "QM1") != qmgr.XAOK || c.XAStart(ctx, x, qmgr.TMNoFlags) != qmgr.XAOK || c.Put1(ctx, &od, &md, &pmo, nil) != nil ||
		c.XAEnd(ctx, x, qmgr.TMSuccess) != qmgr.XAOK || c.XAPrepare(ctx, x) != qmgr.XAOK {
		t.Fatal("the transaction is not prepared")
	}
	w := request(s, true, http.MethodPost, fmt.Sprint("/qmgrd/transactions?action=backout&number=", s.opt.Manager.Transactions()[0].Number), "", "")
	page, err := s.opt.Changes.Read(changelog.Query{Limit: 9})
	if err != nil || len(page.Entries) != 1 || page.Entries[0].Messages != 1 || page.Entries[0].User != "someone" {
		t.Errorf("%s: %+v, %v", w.Body, page, err)
	}
}

func TestAuthorityOverTheQueueManagerOpensNeitherTraceNorDrift(t *testing.T) {
	s := newServer(t)
	qmgrtest.MustRun(t, s.opt.Manager, "mqm", "SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('someone') AUTHADD(ALL)")
	for path, method := range map[string]string{"trace": http.MethodPost, "drift": http.MethodPost} {
		if w := request(s, false, method, "/qmgrd/"+path, "", ""); w.Code != http.StatusForbidden {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
}
