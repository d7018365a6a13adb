package qmgr

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// Direct handoff bypasses the index, so it ignores a new attribute unless someone has thought of it.
func TestHandoffClassifiesEveryQueueAttribute(t *testing.T) {
	classified := map[string]string{
		"checked by Queue.refusal":                                   "maxDepth maxBytes putInhibited watch.evFull",
		"checked by queueCfg.preventsHandoff":                        "getInhibited streamQ watch.trigger watch.evHigh watch.evLow watch.service",
		"matter only if one of those is set":                         "mustDup watch.minPrio watch.trigDepth watch.initq watch.process watch.data watch.high watch.low watch.interval",
		"applied by MQOPEN or by the stages that a handoff runs too": "maxMsgL defPrty defPersist share defExcl deftype xmitq propCtl capExpiry watch.statQ watch.acctQ",
		"concern only queued messages":                               "fifo npmHigh",
	}
	var want, got []string
	for _, fields := range classified {
		want = append(want, strings.Fields(fields)...)
	}
	for field := range reflect.TypeFor[queueCfg]().Fields() {
		if field.Name != "watch" {
			got = append(got, field.Name)
		}
	}
	for field := range reflect.TypeFor[watchCfg]().Fields() {
		got = append(got, "watch."+field.Name)
	}
	slices.Sort(want)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("queueCfg has %v, but these are classified: %v", got, want)
	}
}
