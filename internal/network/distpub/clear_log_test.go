package distpub_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestGlobalClearIsRecordedWhereItDiscards(t *testing.T) {
	testtier.Long(t)
	nodes := chain(t, 3)
	a, b := nodes[0], nodes[1]
	a.subscribe("S", "site/#")
	b.waitProxies("site/#")
	const topics = 30
	for i := range topics {
		must(t, b.tryPublish(fmt.Sprint("site/room/", i), persistent("x"), mqi.MQPMO_RETAIN))
	}
	must(t, b.tryPublish("private", persistent("x"), mqi.MQPMO_RETAIN|mqi.MQPMO_SCOPE_QMGR))
	settle(nodes...)

	b.MQSC("ALTER QLOCAL(SYSTEM.INTER.QMGR.PUBS) GET(DISABLED)") // so that the clears arrive together
	a.MQSC("CLEAR TOPICSTR('site/#') CLRTYPE(RETAINED) SCOPE(LOCAL)")
	reply := a.MQSC("CLEAR TOPICSTR('site/#') CLRTYPE(RETAINED) SCOPE(GLOBAL)")
	if strings.Contains(reply, "AMQ8977W") {
		t.Errorf("a warning although the versions are known: %s", reply)
	}
	b.WaitFor("DISPLAY QLOCAL(SYSTEM.INTER.QMGR.PUBS) CURDEPTH", fmt.Sprintf("CURDEPTH(%d)", topics))
	b.MQSC("ALTER QLOCAL(SYSTEM.INTER.QMGR.PUBS) GET(ENABLED)")
	settle(nodes...)
	entries := b.Changes("site/*")
	if len(entries) != 1 || entries[0].Name != "site/room/#" || entries[0].User != a.Name || entries[0].Messages != topics {
		t.Errorf("the neighbor has recorded %+v", entries)
	}

	a.MQSC("CLEAR TOPICSTR('private') CLRTYPE(RETAINED) SCOPE(GLOBAL)")
	settle(nodes...)
	if here, there := a.Changes("private"), b.Changes("private"); len(here) != 1 || len(there) != 0 {
		t.Errorf("the origin has recorded %+v, and the neighbor %+v", here, there)
	}
}
