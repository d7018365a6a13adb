package messaging

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestIdentifiersInRepliesSelectTheirMessage(t *testing.T) {
	for _, c := range []struct{ scheme, id, prefix string }{
		{"https", "order-7", "order-7"}, {"https", "1234", "ID:31323334"}, {"http", "1234", "31323334"}, {"http", "order-7", "6f72"},
	} {
		r, md := httptest.NewRequest("GET", c.scheme+"://qm/ibmmq/rest/v3/messaging", nil), mqi.MD{}
		copy(md.CorrelID[:], c.id)
		text := formatCorrelationID(r, &md, []mqi.Property{{Name: propCorrelationID, Value: mqi.PropString(c.id)}})
		if id, err := parseCorrelationID(r, "", text); err != nil || id != md.CorrelID || !strings.HasPrefix(text, c.prefix) {
			t.Errorf("%+v: %s, %v", c, text, err)
		}
	}
}
