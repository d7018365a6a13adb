package diagnosis

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
)

func TestRefusalsOfDynamicQueuesHaveOneCause(t *testing.T) {
	var all []discard.Tally
	for _, queue := range []string{"AMQ.MQSC.B403810007DE297", "AMQ.MQSC.B403810007DE28D", "APP.1", "APP.2"} {
		tally := discard.Tally{Count: 1, Detail: "no authority over " + queue}
		tally.Call, tally.Application, tally.Object = "MQOPEN", "app", queue
		all = append(all, tally)
	}
	if got := byCause(nil, all); len(got) != 3 || got[0].Count != 2 || got[0].Object != all[0].Object || got[0].Application != "app" {
		t.Errorf("%+v", got)
	}
}
