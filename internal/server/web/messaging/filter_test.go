package messaging

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/server/web/console"
)

func FuzzFilter(f *testing.F) {
	f.Add(`{"messageId":"01","text":"A","reason":2053,"destination":"Q*@QM"}`)
	f.Add(`{"correlationId":"00"}`)
	f.Fuzz(func(t *testing.T, text string) {
		parsed, err := parseFilter(text)
		if err != nil {
			return
		}
		if parsed.MsgID != "" && parsed.msgID.IsZero() || parsed.CorrelID != "" && parsed.correlID.IsZero() {
			t.Errorf("an identifier of %+v matches any message", parsed)
		}
		if parsed.accepts(console.Message{}) == parsed.ReadsData() {
			t.Errorf("%+v is wrong about an empty message", parsed)
		}
	})
}
