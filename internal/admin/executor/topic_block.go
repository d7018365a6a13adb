package executor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

const (
	msgSubscriptionsBlocked = "AMQ8994W"
	maxBlockedNames         = 20
)

// warnOfBlock names the subscriptions that a new WILDCARD(BLOCK) cuts off. In IBM MQ they would go on receiving.
func warnOfBlock(x *Request, d, old *objdef.Def, _ *qmgr.Object) *attr.Reply {
	if d.Get("WILDCARD") != "BLOCK" || old != nil && old.Get("WILDCARD") == "BLOCK" {
		return nil
	}
	if r := x.RunAlone(); r != nil {
		return r
	}
	var names []string
	for _, s := range x.m.Topics().WouldBlock(d.Get("TOPICSTR")) {
		names = append(names, cmp.Or(s.Name, fmt.Sprintf("SUBID(%X)", s.ID)))
	}
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	if more := len(names) - maxBlockedNames; more > 0 {
		names = append(names[:maxBlockedNames], fmt.Sprintf("and %d more", more))
	}
	x.effects = append(x.effects, attr.Message{ID: msgSubscriptionsBlocked, Inserts: []string{d.Name, strings.Join(names, ", ")}})
	return nil
}
