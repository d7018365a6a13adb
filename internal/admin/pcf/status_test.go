package pcf

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

func TestStatusHasEveryParameter(t *testing.T) {
	r := newServerRig(t)
	for kind, inquiry := range map[attr.Kind]*mqi.CFMsg{
		"QMSTATUS": command(mqi.MQCMD_INQUIRE_Q_MGR_STATUS),
		"QSTATUS TYPE(QUEUE)": command(mqi.MQCMD_INQUIRE_Q_STATUS, qname("REPLY"),
			list(mqi.MQIACF_Q_STATUS_ATTRS, mqi.MQIACF_ALL, mqi.MQIACF_EXPIRY_Q_COUNT)),
		"QSTATUS TYPE(HANDLE)": command(mqi.MQCMD_INQUIRE_Q_STATUS, qname("REPLY"), num(mqi.MQIACF_Q_STATUS_TYPE, mqi.MQIACF_Q_HANDLE)),
	} {
		replies, _ := r.ask(inquiry)
		schema, _ := attr.SchemaOf(kind)
		for _, a := range schema.Attrs {
			inGroupsOnly := a.Name == "QUORUM" || a.Name == "QSGDISP" || strings.HasPrefix(a.Doc, "TYPE(NATIVEHA)")
			if a.Display == attr.Yes && !inGroupsOnly && replies[0].Find(a.ID) == nil {
				t.Errorf("%s lacks %s", kind, a.Name)
			}
		}
	}
}

func TestQueueStatusHasTheSizeLimit(t *testing.T) {
	r := newServerRig(t)
	r.one(0, command(mqi.MQCMD_CREATE_Q, qname("Q"), num(mqi.MQIA_Q_TYPE, mqi.MQQT_LOCAL), num(mqi.MQIA_MAX_Q_FILE_SIZE, 4321)))
	reply := r.one(0, command(mqi.MQCMD_INQUIRE_Q_STATUS, qname("Q"), list(mqi.MQIACF_Q_STATUS_ATTRS, mqi.MQIACF_CUR_MAX_FILE_SIZE)))
	if text := describe(reply); !strings.Contains(text, "4321") {
		t.Error(text)
	}
}

func TestSubscriptionToAnUnknownTopicObject(t *testing.T) {
	newServerRig(t).one(mqi.MQRCCF_UNKNOWN_OBJECT_NAME, command(mqi.MQCMD_CREATE_SUBSCRIPTION, str(mqi.MQCACF_SUB_NAME, "S"),
		str(mqi.MQCA_TOPIC_NAME, "NONE"), str(mqi.MQCACF_DESTINATION, "REPLY")))
}

func TestStatusOfANativeHAGroup(t *testing.T) {
	inquiry := command(mqi.MQCMD_INQUIRE_Q_MGR_STATUS, num(mqi.MQIACF_NHA_TYPE, mqi.MQNHATYPE_GROUP))
	newServerRig(t).one(mqi.MQRCCF_PARM_CONFLICT, inquiry)
	schema, _ := attr.SchemaOf("QMSTATUS")
	inSync, _ := schema.Lookup("INSYNC")
	for kind, want := range map[string]int32{"GROUP": mqi.MQIACF_NHA_GROUP_IN_SYNC, "INSTANCE": mqi.MQIACF_NHA_INSTANCE_IN_SYNC} {
		row := attr.Row{Items: []attr.Item{{Key: "INSYNC", Val: "YES", Attr: inSync}, {Key: "NHATYPE", Val: kind}}}
		if got := rowParams(&row)[0].ID; got != want {
			t.Errorf("INSYNC of %s is parameter %d, want %d", kind, got, want)
		}
	}
}
