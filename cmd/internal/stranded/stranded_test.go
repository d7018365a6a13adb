package stranded

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/cmd/internal/qload"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
	"github.com/qmgrd/qmgrd/mq"
)

func TestDelayedMessagesAndBatchesInDoubtGetTheirOwnFiles(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s, ctx := store.OpenMem(), t.Context()
	m := qmgrtest.Start(t, qmgr.Options{Name: "QM1", User: "root", Store: s})
	for _, command := range []string{"DEFINE QLOCAL(Q)", "DEFINE QLOCAL(P) USAGE(XMITQ)", "DEFINE QREMOTE(R) RNAME(FAR) RQMNAME(P)"} {
		qmgrtest.MustRun(t, m, "root", command)
	}
	c, err := m.Connect(ctx, auth.System("root"), qmgr.ConnectOptions{})
	must(err)
	open := func(queue string, options int32) qmgr.Handle {
		od := mqi.DefaultOD()
		od.ObjectName = queue
		h, err := c.Open(ctx, &od, options)
		must(err)
		return h
	}
	for body, queue := range map[string]string{"later": "Q", "remote": "R", "sent": "R"} {
		md, pmo := mqi.DefaultMD(), mqi.DefaultPMO()
		md.Persistence, md.Format = mqi.MQPER_PERSISTENT, "MQSTR"
		if body == "sent" {
			must(c.Put(ctx, open(queue, mqi.MQOO_OUTPUT), &md, &pmo, []byte(body)))
		} else {
			must(c.PutAt(open(queue, mqi.MQOO_OUTPUT), &md, &pmo, []byte(body), m.Clock().Now().Add(time.Hour).UnixMilli()))
		}
	}
	md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
	gmo.Options = mqi.MQGMO_SYNCPOINT
	_, _, err = c.Get(ctx, open("P", mqi.MQOO_INPUT_SHARED), &md, &gmo, 1000)
	must(err)
	must(c.Hold("QM1.P", qmgr.StateEntry{Table: store.TableChannels, Key: []byte("sync"), Value: []byte{1}}))

	dir := t.TempDir()
	counts, err := Export(s, "QM1", recovery.Divergence{}, Damage{}, dir)
	must(err)
	if counts.Exported != 1 || counts.Apart != 2 {
		t.Errorf("%+v", counts)
	}
	for name, want := range map[string]string{"Q.msgs": `"later"`, "apart/delayed-FAR.msgs": `"remote"`, "apart/in-doubt-P.msgs": "sent",
		ReportName: "FILE(apart/in-doubt-P.msgs) CHANNEL(QM1.P)\n    MSGID("} {
		if text, err := os.ReadFile(filepath.Join(dir, name)); !strings.Contains(string(text), want) || strings.Contains(string(text), "QMDELAY") {
			t.Errorf("%s: %v\n%s", name, err, text)
		}
	}

	report, err := os.ReadFile(filepath.Join(dir, ReportName))
	must(err)
	if !strings.Contains(string(report), "has no list") || !strings.Contains(string(report), "FILE(Q.msgs)\n    MSGID(") {
		t.Errorf("without a list, the report must name each message:\n%s", report)
	}

	text, err := os.ReadFile(filepath.Join(dir, "Q.msgs"))
	must(err)
	loaded, err := qload.NewReader(bytes.NewReader(text)).Next()
	must(err)
	if string(loaded.Body) != "later" || loaded.Format != "MQSTR" {
		t.Errorf("the delayed message loads as %+v", loaded)
	}
}

func TestFilesCanBeWrittenInTurns(t *testing.T) {
	s := fileSet{manager: "QM1", dir: t.TempDir(), all: map[file]*contents{}}
	for _, body := range []string{"A1", "B1", "A2", "B2"} {
		if err := s.write(file{queue: body[:1]}, mq.NewText(body)); err != nil {
			t.Fatal(err)
		}
	}
	err := s.finish()
	text, readErr := os.ReadFile(filepath.Join(s.dir, "A.msgs"))
	if err != nil || readErr != nil {
		t.Fatal(err, readErr)
	}
	r := qload.NewReader(bytes.NewReader(text))
	for _, want := range []string{"A1", "A2"} {
		if m, err := r.Next(); err != nil || string(m.Body) != want {
			t.Fatalf("%s is missing: %v\n%s", want, err, text)
		}
	}
	if _, err := r.Next(); err != io.EOF {
		t.Errorf("the file goes on: %v\n%s", err, text)
	}
}
