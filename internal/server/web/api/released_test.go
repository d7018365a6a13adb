package api

import (
	"errors"
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/adminsock"
)

func TestARefusalNamesItsCall(t *testing.T) {
	for _, line := range []string{
		`{"error":{"message":"MQWB9300E: MQGET of Q ended with reason 2016 (MQRC_GET_INHIBITED)","reasonCode":2016}}`,
		`{"error":{"message":"any kind of text","reasonCode":2016,"call":"MQGET"}}`,
	} {
		_, err := parseLastLine([]byte(line))
		if refusal, ok := errors.AsType[*adminsock.Refusal](err); !ok || refusal.Call != "MQGET" {
			t.Errorf("%s gives %#v", line, refusal)
		}
	}
}

func TestAnEarlierReleaseSaysWhatItsQuiesceAwaits(t *testing.T) {
	status := Status{Warnings: []string{`waiting for applications to disconnect: "app" (user "u")`,
		"waiting for channels to end their batches: TO.B", "listener L is not running"}}
	completeStatus(&status)
	if !slices.Equal(status.Awaited, status.Warnings[:2]) {
		t.Errorf("awaited: %q", status.Awaited)
	}
}
