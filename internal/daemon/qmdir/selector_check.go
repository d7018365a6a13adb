package qmdir

import (
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/pubsub/selector"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/catalog"
	"github.com/qmgrd/qmgrd/internal/store"
)

// SelectorWarnings names the subscriptions of a stopped queue manager whose selectors DEFINE SUB would refuse.
func SelectorWarnings(dataDir, qm string) (warnings []string, err error) {
	dir, err := Find(dataDir, qm)
	if err != nil {
		return nil, err
	}
	st, err := store.Open(store.Options{Dir: dir, ReadOnly: true})
	if err != nil {
		return nil, err
	}
	subs, err := catalog.Read(st, dir, qmgr.ClassSub)
	for _, d := range subs {
		if _, refusal := selector.Parse(d.Get("SELECTOR")); refusal != nil {
			warnings = append(warnings, fmt.Sprintf("subscription %q still loads, but a script that defines it fails: %v. "+
				"Correct its selector in your scripts before you start the queue manager", d.Name, refusal))
		}
	}
	return warnings, errors.Join(err, st.Close(store.Preempt, nil))
}
