package monitor

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

type fixedClients struct {
	qmgr.ClientHost
	list []qmgr.ChannelInstance
}

func (f fixedClients) Instances(func(string) bool) []qmgr.ChannelInstance { return f.list }

func TestClientCountersAgreeWithChannelStatus(t *testing.T) {
	m := qmgrtest.Start(t, qmgr.Options{User: "mqm"})
	run := func(text string) (shown []channel) {
		cmd, err := mqsc.ParseCommand(text)
		if err != nil {
			t.Fatal(err)
		}
		if reply := executor.For(m).Execute(t.Context(), cmd, auth.System("mqm")); reply.Rows != nil {
			for row := range reply.Rows {
				items := map[string]string{}
				for _, item := range row.Items {
					items[item.Key] = strings.TrimSpace(item.Val)
				}
				shown = append(shown, displayedChannel(items))
			}
		}
		return shown
	}
	run("DEFINE CHANNEL(A) CHLTYPE(SVRCONN)")
	run("DEFINE CHANNEL(B) CHLTYPE(SVRCONN)")
	run("STOP CHANNEL(B)")
	now := time.Unix(1_800_000_000, 700e6)
	m.Connections().SetClientHost(fixedClients{list: []qmgr.ChannelInstance{
		{Channel: "A", Number: 2, ConnName: "192.0.2.1", Getting: true, SecProt: "TLSV13", Cipher: "TLS_AES_128_GCM_SHA256", Started: now,
			LastCall: now.Add(time.Minute), Calls: 1, BytesIn: 2, BytesOut: 3, BuffersIn: 4, BuffersOut: 5},
		{Channel: "A", Number: 1, ConnName: "192.0.2.2", Stopping: true, Started: now},
	}})
	want := run("DISPLAY CHSTATUS(*) ALL")
	s := &scrape{ctx: t.Context(), manager: m}
	got, err := s.channels(s.clients(nil))
	if err != nil || len(got) != 3 || len(want) != 3 {
		t.Fatalf("%d channels scraped and %d displayed, want 3: %v", len(got), len(want), err)
	}
	for i := range got {
		if got[i].def, want[i].items = nil, nil; !reflect.DeepEqual(got[i], want[i]) {
			t.Errorf("scraped   %+v\ndisplayed %+v", got[i], want[i])
		}
	}
}
