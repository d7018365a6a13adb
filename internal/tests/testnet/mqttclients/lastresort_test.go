package mqttclients_test

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

func (s *server) post(path, body string) string {
	r, err := http.NewRequest(http.MethodPost, "http://localhost"+path, strings.NewReader(body))
	must(s.t, err)
	r.Header.Set("ibm-mq-rest-csrf-token", "")
	response, err := s.HTTP().Do(r)
	must(s.t, err)
	defer response.Body.Close()
	reply, err := io.ReadAll(response.Body)
	must(s.t, err)
	return string(reply)
}

func TestCopiesOnTheLastResortAreShownAndRetried(t *testing.T) {
	const queue = "SYSTEM.DEAD.LETTER.QUEUE"
	for name, retry := range map[string]struct{ deadQ, path, body string }{
		"console":              {"' '", "/qmgrd/messages/retry?queue=" + queue, `{"all":true}`},
		"handler":              {"' '", "/qmgrd/deadletters", "WAIT(NO)\nACTION(RETRY)\n"},
		"handler beside DEADQ": {"DLQ", "/qmgrd/deadletters", "WAIT(NO)\nACTION(RETRY)\n"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newServer(t, 5)
			s.MQSC("DEFINE QMODEL(SYSTEM.MQTT.MODEL.QUEUE) MAXDEPTH(2) MAXFSIZE(20)\nALTER QMGR DEADQ(' ')")
			s.resume("sleeper").subscribe(1, "t/+").disconnect()
			s.dial("p").publish("t/a", 1, "1", "2", "3", "4")
			s.WaitDepth(queue, 2)
			s.MQSC("ALTER QMGR DEADQ(%s)", retry.deadQ)
			s.WaitTop("Dead letters", "depth 2, with limited room", "MQRC_Q_FULL")
			contains(t, s.fetch("/qmgrd/queues?name="+queue), `"deadLetter":true`)
			contains(t, s.fetch("/qmgrd/queues"), queue)
			contains(t, s.fetch("/qmgrd/messages?queue="+queue), "MQRC_Q_FULL", "SYSTEM.MQTT.SESSION.", `"body":"3"`)
			contains(t, s.fetch("/metrics?queue=!*"), `queue="`+queue+`",usage="NORMAL"} 2`)

			c := s.resume("sleeper")
			c.expect("1", "2")
			s.WaitDepth(regexp.MustCompile(`SYSTEM.MQTT.SESSION.\w[^)]*`).FindString(s.MQSC(sessionQueues)), 0)
			reply := s.post(retry.path, retry.body)
			contains(t, reply, `{"end":2}`)
			for _, body := range []string{"3", "4"} {
				m := c.next()
				equal(t, "the retried message", []any{m.topic, m.body, m.qos}, []any{"t/a", body, byte(1)})
			}
			s.WaitDepth(queue, 0)
		})
	}
}
