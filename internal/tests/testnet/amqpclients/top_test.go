package amqpclients_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/Azure/go-amqp"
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

func TestTopHasOneFindingForEachCauseOfRefusedLogins(t *testing.T) {
	s := newServer(t)
	for _, attributes := range []string{"MCAUSER(' ')", "MCAUSER('app') MAXINST(0)"} {
		s.MQSC("ALTER CHANNEL(AMQP) CHLTYPE(AMQP) %s", attributes)
		for i := range 6 {
			_, err := s.tryDial(&amqp.ConnOptions{ContainerID: fmt.Sprint("random", i)})
			wantError(t, err, "amqp:")
		}
	}
	top := string(s.Request(http.MethodGet, "/qmgrd/top"))
	if strings.Count(top, "Refused with") != 2 || strings.Count(top, "count 6,") != 2 {
		t.Error(top)
	}
}
