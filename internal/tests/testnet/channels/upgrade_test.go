package channels_test

import (
	"archive/zip"
	"os"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestReleasedDataGainsSystemQueuesAndSendsItsBacklog(t *testing.T) {
	t.Parallel()
	archive, err := zip.OpenReader("testdata/released.zip")
	must(t, err)
	defer archive.Close()
	dir := t.TempDir()
	must(t, os.CopyFS(dir, archive))
	p := pair{t: t, a: testnet.Start(t, "A", testnet.Options{DataDir: dir}), b: testnet.Start(t, "B", testnet.Options{})}
	p.b.MQSC("DEFINE CHANNEL(A.B) CHLTYPE(RCVR)\nDEFINE QLOCAL(Q)")
	p.a.WaitFor(chstatus, "STATUS(RETRYING)") // triggered through the restored initiation queue
	p.alterSender("CONNAME('%s')", p.b.ConnName())
	p.delivered(numbered(120)...)

	refused(t, p.a, "DISPLAY CHANNEL(SYSTEM.AUTO.RECEIVER)", "not found")
	p.a.MQSC("DELETE QLOCAL(SYSTEM.CHANNEL.SYNCQ)")
	p.a.Restart()
	refused(t, p.a, "DISPLAY QLOCAL(SYSTEM.CHANNEL.SYNCQ)", "not found")
}
