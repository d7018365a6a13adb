package trial

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

const typo = "ALTER QLOCAL(TYPO) MAXDEPTH(9)\n"

const flowInput = "DEFINE FNODE(IN) FLOW(F) NTYPE(MQINPUT) QNAME(SYSTEM.DEFAULT.LOCAL.QUEUE) BROWSE(YES)"

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newDefinitions(t testing.TB) []byte {
	s := store.OpenMem()
	must(t, qmgr.Create(qmgr.Options{Name: "QM1", Store: s, Clock: clock.Real(), Log: new(zerolog.Nop())}))
	definitions, err := CopyDefinitions(s)
	must(t, err)
	return definitions
}

func fixed(definitions []byte, err error) Source {
	return func(context.Context) ([]byte, error) { return definitions, err }
}

func newStart(t *testing.T, automatic, strict string) Start {
	dir := t.TempDir()
	scripts := []Script{{filepath.Join(dir, "auto"), false}, {filepath.Join(dir, "strict"), true}}
	must(t, errors.Join(os.WriteFile(scripts[0].Name, []byte(automatic), 0o600), os.WriteFile(scripts[1].Name, []byte(strict), 0o600)))
	return Start{QueueManager: "QM1", Dir: t.TempDir(), Scripts: scripts, Inserts: map[string]string{"SITE": "EAST"},
		Definitions: fixed(newDefinitions(t), nil), Fails: func(_ *mqsc.Source, r *attr.Reply) bool { return r.Failed() },
		LacksRestriction: func(src *mqsc.Source, _ *attr.Reply, _ string, _ func(objdef.Class, string) bool) bool {
			return strings.Contains(src.Text, "CHCKCLNT")
		}}
}

func TestTrialFindsTheCommandThatEndsAStart(t *testing.T) {
	for name, c := range map[string]struct{ automatic, strict, want string }{
		"missing queue":       {"", "* comment\n" + typo, "strict:2 would fail: AMQ8147E"},
		"missing listener":    {"", "START LISTENER(L)", "strict:1"},
		"missing flow":        {"", "ALTER FLOW(F) DESCR('x')", "strict:1"},
		"password":            {"", "ALTER AUTHINFO(A) AUTHTYPE(IDPWLDAP) LDAPPWD('secret')", "qmgrd diff shows why"},
		"automatic failure":   {typo, "", ""},
		"failed restriction":  {typo + "ALTER AUTHINFO(TYPO) AUTHTYPE(IDPWOS) CHCKCLNT(REQUIRED)", "", "auto:2 would fail"},
		"wrong encoding":      {"DEFINE QLOCAL(A) DESCR('caf\xe9')\n", typo, "strict:1 would fail"},
		"encoded restriction": {"ALTER AUTHINFO(A) DESCR('caf\xe9') CHCKCLNT(REQUIRED)", "", "auto:1 would fail: the text is not UTF-8"},
		"earlier script":      {"DEFINE QLOCAL(TYPO)", typo, ""},
		"inserts":             {"", "DEFINE QLOCAL(+QMNAME+.+SITE+)\nALTER QLOCAL(QM1.EAST) MAXDEPTH(9)", ""},
		"flow":                {"", "DEFINE FLOW(F)\nALTER FLOW(F) DESCR('x')\n" + flowInput + "\nSTART FLOW(F)", ""},
		"faulty flow":         {"", "DEFINE FLOW(F)\nSTART FLOW(F)", "strict:2"},
		"actions": {"", "DEFINE SERVICE(S) STARTCMD('/missing')\nSTART SERVICE(S)\nREFRESH SECURITY\nDISPLAY CHSTATUS(*)\n" +
			"START CHINIT\nREFRESH CLUSTER(C)\nCLEAR QLOCAL(SYSTEM.DEFAULT.LOCAL.QUEUE)", ""},
		"security": {"", "SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('app') AUTHADD(CONNECT)\nALTER QMGR CONNAUTH(' ')\n" +
			"SET CHLAUTH(APP) TYPE(ADDRESSMAP) ADDRESS('*') USERSRC(NOACCESS)", ""},
		"cluster": {"", "DEFINE CHANNEL(TO.QM1) CHLTYPE(CLUSRCVR) CONNAME('127.0.0.1') CLUSTER(C)\nSTART CHANNEL(TO.QM2)\n" +
			"DEFINE SUB(S) TOPICSTR('t') DEST(ELSEWHERE)", ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStart(t, c.automatic, c.strict)
			got := s.tryIfChanged(t.Context(), clock.Real(), result{})
			must(t, got.unknown)
			if c.want == "" {
				must(t, got.fault)
			} else if got.fault == nil || !strings.Contains(got.fault.Error(), c.want) {
				t.Errorf("got %v, want %q", got.fault, c.want)
			}
			if written, _ := os.ReadDir(s.Dir); len(written) > 0 {
				t.Errorf("the trial has written %v", written)
			}
		})
	}
}

func TestTrialThatCannotKnowWithdrawsItsFault(t *testing.T) {
	for name, change := range map[string]func(*testing.T, *Start){
		"no copy":      func(_ *testing.T, s *Start) { s.Definitions = fixed(nil, nil) },
		"damaged copy": func(_ *testing.T, s *Start) { s.Definitions = fixed([]byte("{"), nil) },
		"empty copy":   func(_ *testing.T, s *Start) { s.Definitions = fixed([]byte{}, nil) },
		"too large":    func(_ *testing.T, s *Start) { s.Definitions = fixed(nil, ErrTooLarge) },
		"service that may have ended": func(t *testing.T, s *Start) {
			const script = "DEFINE SERVICE(S) STARTCMD('/bin/true')\nSTART SERVICE(S)\nDELETE SERVICE(S)\n"
			must(t, os.WriteFile(s.Scripts[1].Name, []byte(script), 0o600))
		},
		"pipe": func(t *testing.T, s *Start) {
			must(t, errors.Join(os.Remove(s.Scripts[0].Name), syscall.Mkfifo(s.Scripts[0].Name, 0o600)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, r := newStart(t, "", typo), Runner{Clock: clock.Real(), Log: new(zerolog.Nop())}
				defer r.Close()
				if r.Check(t.Context(), s) == nil {
					t.Fatal("the script passes")
				}
				change(t, &s)
				must(t, r.Check(t.Context(), s))
			})
		})
	}
}

func TestSlowTrialDoesNotHoldUpATakeover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := newStart(t, "", typo), Runner{Clock: clock.Real(), Log: new(zerolog.Nop())}
		s.Definitions = func(ctx context.Context) ([]byte, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		must(t, r.Check(t.Context(), s))
		r.Close()
	})
}

func FuzzDefinitions(f *testing.F) {
	f.Add(newDefinitions(f))
	f.Add([]byte(`{"table":200,"key":"","value":null}`))
	f.Fuzz(func(t *testing.T, definitions []byte) {
		fault, _ := Start{QueueManager: "QM1"}.try(t.Context(), input{definitions: definitions})
		must(t, fault)
	})
}
