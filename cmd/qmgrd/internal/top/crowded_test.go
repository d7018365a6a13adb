package top

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

func crowded(findingWords int) *api.Top {
	finding := diagnosis.Finding{Problem: "Retrying", Cause: strings.Repeat("unreachable ", findingWords)}
	return &api.Top{Findings: slices.Repeat([]diagnosis.Finding{finding}, 8),
		Channels: []api.TopChannel{{Name: "AMQP.A", Status: "RUNNING"}, {Name: "AMQP.B", Status: "RUNNING"},
			{Name: "TO.HUB", Status: "RETRYING"}},
		Members: []api.TopMember{{Member: "QM2", Etcd: 1}}, ByTopic: []api.TopTopic{{Topic: "a"}, {Topic: "b"}},
		Queues: []api.TopQueue{
			{Name: "SYSTEM.RETAINED.PUB.QUEUE", Depth: 700, Max: 1e9}, {Name: "SYSTEM.DURABLE.SUBSCRIBER.QUEUE", Depth: 50, Max: 1e9},
			{Name: "SYSTEM.MQTT.SESSION.B3AF37300C8F056", Depth: 900, Max: 1e5, Owner: "MQTT client boiler"},
			{Name: "PAYMENTS.CARDS.SETTLEMENT.INBOUND.REQUESTS.EAST", Depth: 4, Max: 5000},
			{Name: "PAYMENTS.CARDS.SETTLEMENT.INBOUND.REQUESTS.WEST", Depth: 3, Max: 5000},
			{Name: "ORDERS", Depth: 2, Max: 2}, {Name: "HUB", Depth: 1, Max: 5000}}}
}

func TestACrowdedSmallScreenKeepsFiveQueuesOfApplications(t *testing.T) {
	for words := 1; words < 100; words += 3 {
		screen := screenText(fedView(crowded(words)), 80, 24)
		for _, want := range []string{"Retrying", "\nTO.HUB ", "OUT\nORDERS ", "8F056 MQTT client boiler ",
			"S.EAST ", "S.WEST ", "\nHUB "} {
			if !strings.Contains(screen, want) {
				t.Fatalf("no %q in\n%s", want, screen)
			}
		}
	}
}

func TestIdleChannelsShareALineUnlessTheyAreAskedFor(t *testing.T) {
	v := fedView(crowded(1))
	if screen := screenText(v, 80, 24); !strings.Contains(screen, "\n2 running and idle: AMQP.A, AMQP.B") {
		t.Error(screen)
	}
	text := strings.Join(v.Text(100), "\n")
	if !strings.Contains(text, "\nAMQP.B ") || !strings.Contains(text, " 0  MQTT client boiler\n") {
		t.Error(text)
	}
	for filter, want := range map[string]string{"amqp": "\nAMQP.B ", "boiler": "8F056"} {
		if v.filter = filter; !strings.Contains(screenText(v, 80, 24), want) {
			t.Error(screenText(v, 80, 24))
		}
	}
}

func TestShortenedNamesStayDistinct(t *testing.T) {
	for at := range 47 {
		var names []string
		for i := range 2 {
			names = append(names, fmt.Sprint(strings.Repeat("Q", at), i, strings.Repeat("Q", 47-at)))
		}
		if got := shortenAll(names, func(name string) string { return name }, 39); got[0] == got[1] || len([]rune(got[0])) != 39 {
			t.Errorf("%q became %q", names, got)
		}
	}
}

func TestFindingsTakeTheRowsOfInternalQueues(t *testing.T) {
	top := crowded(10)
	top.Findings, top.Channels, top.Members = top.Findings[:6], nil, nil
	top.Queues = slices.Delete(top.Queues, 2, 5)
	screen := screenText(fedView(top), 80, 24)
	for _, want := range []string{"ATTENTION (6 of 6)", "\nORDERS ", "\nHUB "} {
		if !strings.Contains(screen, want) {
			t.Errorf("no %q in\n%s", want, screen)
		}
	}
}
