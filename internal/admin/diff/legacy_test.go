package diff_test

import (
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestMain(m *testing.M) { testnet.Main(m) }

func TestExportOfEachReleaseMatchesAfterAnUpgrade(t *testing.T) {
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
			for _, script := range others {
				expect(t, n, script, 0)
			}
			missing := []string{"QLOCAL(SYSTEM.ADMIN.LOGGER.EVENT)\n    does not exist"}
			// The upgrade from the first release restores the SYSTEM objects, and exports since the fifth name the deleted ones.
			if release == testnet.FirstRelease || slices.Contains(testnet.ReleasesSince(testnet.FifthRelease), release) {
				missing = nil
			}
			expect(t, n, saved, 0, missing...)
			if r := n.Drift(saved); len(r.Changes) != len(missing) {
				t.Errorf("only the deleted queue differs from a new queue manager:\n%s", text(t, r))
			}
			expect(t, n, export(t, n, ""), 0)

			n.MQSC("ALTER QMGR CHLAUTH(DISABLED)\nSET AUTHREC PROFILE(A) OBJTYPE(QUEUE) PRINCIPAL('bob') AUTHADD(ALL)")
			expect(t, n, saved, 2, "CHLAUTH(DISABLED) -> CHLAUTH(ENABLED)", "-> AUTHLIST(PUT)", "0 to create, 2 to change")
		})
	}
}
