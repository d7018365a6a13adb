package flow_test

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// An input node relies on this order to count a reply at every moment, either on the queue or as taken.
func TestGetIsAnnouncedBeforeTheDepthFalls(t *testing.T) {
	for name, options := range map[string]int32{"syncpoint": mqi.MQGMO_SYNCPOINT, "no syncpoint": mqi.MQGMO_NO_SYNCPOINT} {
		scenario(t, name, func(r *rig) {
			r.put("F.IN", "reply", nonpersistent)
			od, md, gmo := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultGMO()
			od.ObjectName, gmo.Options = "F.IN", options
			var depths []int
			noteDepth := func() { depths = append(depths, r.depth("F.IN")) }
			conn, err := r.qm.Connect(r.Context(), r.user, qmgr.ConnectOptions{Taking: noteDepth})
			r.check(err)
			defer conn.Break()
			h, err := conn.Open(r.Context(), &od, mqi.MQOO_INPUT_SHARED)
			r.check(err)
			_, _, err = conn.Get(r.Context(), h, &md, &gmo, 100)
			r.check(err)
			noteDepth()
			r.equal("depths before and after", depths, []int{1, 0})
		})
	}
}
