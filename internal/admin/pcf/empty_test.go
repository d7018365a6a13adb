package pcf

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestInquiriesOfNamesSucceedWithoutAMatch(t *testing.T) {
	r := newServerRig(t)
	for cmd, name := range map[int32]int32{
		mqi.MQCMD_INQUIRE_Q_NAMES: mqi.MQCA_Q_NAME, mqi.MQCMD_INQUIRE_CHANNEL_NAMES: mqi.MQCACH_CHANNEL_NAME,
		mqi.MQCMD_INQUIRE_TOPIC_NAMES: mqi.MQCA_TOPIC_NAME, mqi.MQCMD_INQUIRE_PROCESS_NAMES: mqi.MQCA_PROCESS_NAME,
		mqi.MQCMD_INQUIRE_NAMELIST_NAMES: mqi.MQCA_NAMELIST_NAME, mqi.MQCMD_INQUIRE_AUTH_INFO_NAMES: mqi.MQCA_AUTH_INFO_NAME,
	} {
		for _, pattern := range []string{"LATER.*", "LATER"} {
			m := r.one(0, command(cmd, str(name, pattern)))
			if len(m.Params) == 0 || m.Params[0].ID != special[cmd].names || len(m.Params[0].Strings) != 0 {
				t.Errorf("command %d for %s: %+v", cmd, pattern, m.Params)
			}
		}
	}
}

func TestNewQueueManagerHasASubscriptionStatus(t *testing.T) {
	newServerRig(t).one(0, command(mqi.MQCMD_INQUIRE_SUB_STATUS, str(mqi.MQCACF_SUB_NAME, "*")))
}

func TestOtherInquiriesNameWhatIsMissing(t *testing.T) {
	r := newServerRig(t)
	later := func(id int32) mqi.CFParam { return str(id, "LATER*") }
	for _, x := range []struct {
		rc mqi.RC
		m  *mqi.CFMsg
	}{
		{mqi.MQRC_NO_SUBSCRIPTION, command(mqi.MQCMD_INQUIRE_SUBSCRIPTION, later(mqi.MQCACF_SUB_NAME))},
		{mqi.MQRCCF_NONE_FOUND, command(mqi.MQCMD_INQUIRE_SUB_STATUS, later(mqi.MQCACF_SUB_NAME))},
		{mqi.MQRC_NO_SUBSCRIPTION, command(mqi.MQCMD_DELETE_SUBSCRIPTION, str(mqi.MQCACF_SUB_NAME, "LATER"))},
		{mqi.MQRC_UNKNOWN_OBJECT_NAME, command(mqi.MQCMD_INQUIRE_Q, later(mqi.MQCA_Q_NAME))},
		{mqi.MQRCCF_Q_STATUS_NOT_FOUND, command(mqi.MQCMD_INQUIRE_Q_STATUS, later(mqi.MQCA_Q_NAME))},
		{mqi.MQRC_UNKNOWN_OBJECT_NAME, command(mqi.MQCMD_INQUIRE_TOPIC, later(mqi.MQCA_TOPIC_NAME))},
		{mqi.MQRCCF_CHL_STATUS_NOT_FOUND, command(mqi.MQCMD_INQUIRE_CHANNEL_STATUS, later(mqi.MQCACH_CHANNEL_NAME))},
		{mqi.MQRCCF_CHLAUTH_NOT_FOUND, command(mqi.MQCMD_INQUIRE_CHLAUTH_RECS, later(mqi.MQCACH_CHANNEL_NAME))},
		{mqi.MQRCCF_TOPIC_STRING_NOT_FOUND, command(mqi.MQCMD_INQUIRE_TOPIC_STATUS, str(mqi.MQCA_TOPIC_STRING, "later/#"))},
	} {
		r.one(x.rc, x.m)
	}
}
