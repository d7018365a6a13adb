//go:build !race && !invariants

package main

import (
	"io/fs"
	"os"
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet/guide"
)

// mqscExampleSetup provides what some examples assume: a member of a group and of a cluster, with a client and the tutorial's flows.
const mqscExampleSetup = `qmgrd create QM1 --qsg SHOP
qmgrd start QM1 --detach --listen 127.0.0.1:1415
runmqsc -f "$REPOSITORY/examples/aggregation/booking.mqsc" QM1
runmqsc QM1 <<'END'
ALTER QMGR REPOS(SALES)
DEFINE CHANNEL(SALES.QM1) CHLTYPE(CLUSRCVR) CLUSTER(SALES) CONNAME('127.0.0.1(1414)')
DEFINE QLOCAL(OFFERS) CLUSTER(SALES)
DEFINE TOPIC(OFFERS) TOPICSTR('offers') CLUSTER(SALES)
DEFINE CHANNEL(SHOP) CHLTYPE(SVRCONN) MCAUSER('shop')
SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('shop') AUTHADD(CONNECT,INQ)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(OFFERS) PRINCIPAL('shop') AUTHADD(ALLMQI)
END
qmgrd get QM1 OFFERS --wait 600 --connect 127.0.0.1:1415 --channel SHOP &
eventually displays QM1 'DISPLAY QSTATUS(OFFERS) IPPROCS' 'IPPROCS\(1\)'
eventually displays QM1 'DISPLAY TCLUSTER(*)' 'TOPIC\(OFFERS\)'
eventually displays QM1 'DEFINE CFSTRUCT(READY) REPLACE' '^AMQ....I'
`

// Every page of the MQSC reference has an example, and runmqsc ends it with the exit code that the page gives.
func TestMQSCExamplesRunAsPrinted(t *testing.T) {
	t.Parallel()
	pages, err := fs.Glob(os.DirFS("../../docs"), "mqsc/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("no pages: %v", err)
	}
	s := newGuideShell(t)
	s.add("", mqscExampleSetup)
	for _, page := range pages {
		examples := slices.DeleteFunc(guide.Read(t, page), func(b guide.Block) bool { return !mustRun(b) })
		if len(examples) == 0 && page != "mqsc/README.md" && page != "mqsc/messages.md" {
			t.Errorf("%s has no example", page)
		}
		for _, b := range examples {
			s.addBlock(b)
		}
	}
	s.add("", "qmgrd stop QM1 -i -w\n") // also ends the service and etcd
	s.run()
}
