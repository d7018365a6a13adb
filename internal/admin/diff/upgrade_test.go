package diff_test

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestMain(m *testing.M) { testnet.Main(m) }

func TestDefinitionDataOfEachRelease(t *testing.T) {
	testtier.Long(t)
	for _, release := range testnet.Releases {
		t.Run(release, func(t *testing.T) {
			n := testnet.Start(t, "QM1", testnet.Options{Release: release})
			n.MQSC(`ALTER QMGR CHLAUTH(ENABLED) DESCR('changed')
DEFINE QLOCAL(A)
DEFINE CHANNEL(C) CHLTYPE(RCVR)
SET AUTHREC PROFILE(A) OBJTYPE(QUEUE) PRINCIPAL('bob') AUTHADD(PUT)
DELETE QLOCAL(SYSTEM.ADMIN.LOGGER.EVENT) AUTHREC(NO)`)
			saved := export(t, n, "")
			others := []string{export(t, n, "all=true"), export(t, n, "type=queue"), export(t, n, "name=A"), export(t, n, "export=authrec")}
			n.Upgrade()
			if testnet.IsSince(testnet.FifthRelease, release) { // earlier exports are refused
				for _, script := range others {
					expect(t, n, script, 0)
				}
			}
			expect(t, n, export(t, n, ""), 0)
			if release != testnet.PreviousRelease { // only its complete export must still compare
				return
			}
			expect(t, n, saved, 0)
			if r := n.Drift(saved); len(r.Changes) != 0 {
				t.Errorf("the export has drifted:\n%s", text(t, r))
			}
			n.MQSC("ALTER QMGR CHLAUTH(DISABLED)\nSET AUTHREC PROFILE(A) OBJTYPE(QUEUE) PRINCIPAL('bob') AUTHADD(ALL)")
			expect(t, n, saved, 2, "CHLAUTH(DISABLED) -> CHLAUTH(ENABLED)", "-> AUTHLIST(PUT)", "0 to create, 2 to change")
		})
	}
}

func TestSourceInWindows1252SurvivesTheUpgradeAndItsExport(t *testing.T) {
	testtier.Long(t)
	old, fresh := testnet.Start(t, "QM1", testnet.Options{Release: testnet.NinthRelease}), testnet.Start(t, "QM2", testnet.Options{})
	old.MQSC("%s", `DEFINE QLOCAL(IN)
DEFINE QLOCAL(OUT)
DEFINE ESQL(OLD) SOURCE('-- note\x0DCREATE COMPUTE MODULE M CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN +
  SET OutputRoot.XMLNSC.a = ''caf\xE9''; RETURN TRUE; END; END MODULE;\x1A')
DEFINE FLOW(F) ESQL(OLD)
DEFINE FNODE(I) FLOW(F) NTYPE(MQINPUT) QNAME(IN)
DEFINE FNODE(C) FLOW(F) NTYPE(COMPUTE) MODULE('M')
DEFINE FNODE(O) FLOW(F) NTYPE(MQOUTPUT) QNAME(OUT)
DEFINE FWIRE(F) FROM(I) FTERM(OUT) TO(C) TTERM(IN)
DEFINE FWIRE(F) FROM(C) FTERM(OUT) TO(O) TTERM(IN)
START FLOW(F)`)
	old.Upgrade()
	fresh.MQSC("%s", export(t, old, ""))
	fresh.Restart()
	for _, n := range []*testnet.Node{old, fresh} {
		n.Put("IN", "x")
		if got := string(n.Get("OUT").Body); got != "<a>café</a>" {
			t.Errorf("the flow of %s has sent %q", n.Name, got)
		}
	}
}
