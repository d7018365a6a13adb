package amqpclients_test

import (
	"net/http"
	"strings"
	"testing"
)

func TestAPublicationIsNotReportedAsAMissingQueue(t *testing.T) {
	s := newServer(t)
	c := s.dial("c")
	r := c.receiver("prices/apples", nil)
	c.send("prices/apples", text("42"))
	c.expect(r, "42")
	_, err := c.session.NewSender(s.ctx, "queue:///ABSENT", nil)
	wantError(t, err, "2085")
	s.WaitTop("2085", "ABSENT")
	if top := string(s.Request(http.MethodGet, "/qmgrd/top")); strings.Contains(top, "QLOCAL('prices/apples')") {
		t.Error(top)
	}
}
