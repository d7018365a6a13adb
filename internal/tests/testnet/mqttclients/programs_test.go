package mqttclients_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
)

const python = "/usr/bin/python3" // Debian's packages are for this one

func run(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
}

func TestMosquittoExchangesMessagesWithMQ(t *testing.T) {
	testtier.Long(t)
	eachVersion(t, func(t *testing.T, s *server) {
		s.MQSC("DEFINE QLOCAL(ORDERS)\nDEFINE SUB(S) TOPICSTR('home/#') DEST(ORDERS)")
		run(t, s.mosquitto("mosquitto_pub", "-q", "1", "-t", "home/door", "-m", "shut"))
		equal(t, "body", string(s.Get("ORDERS").Body), "shut")

		var out bytes.Buffer
		sub := s.mosquitto("mosquitto_sub", "-i", "reader", "-t", "news/+", "-v", "-C", "1")
		sub.Stdout = &out
		must(t, sub.Start())
		s.awaitSessions(1, 1)
		m := persistent("with an MQRFH2")
		must(t, m.Properties.Set("JMSType", "report"))
		must(t, s.publishFromMQ("news/today", m))
		must(t, sub.Wait())
		equal(t, "output", out.String(), "news/today with an MQRFH2\n")
	})
}

func TestPaho(t *testing.T) {
	testtier.Long(t)
	requireClient(t, python, "-c", "import paho.mqtt.client")
	eachVersion(t, func(t *testing.T, s *server) {
		run(t, exec.CommandContext(t.Context(), python, "-B", "testdata/paho_checks.py", portOf(s.addr), fmt.Sprint(s.version), "tcp"))
	})
}

// requireClient skips the test if a command fails, unless the clients are required.
func requireClient(t *testing.T, command ...string) {
	if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
		if os.Getenv("REQUIRE_MQTT_CLIENTS") == "1" {
			t.Fatalf("%q: %v\n%s", command, err, out)
		}
		t.Skipf("%q fails (REQUIRE_MQTT_CLIENTS=1 makes this an error)", command)
	}
}

// mosquitto returns mosquitto_pub or mosquitto_sub for the server.
func (s *server) mosquitto(program string, args ...string) *exec.Cmd {
	requireClient(s.t, "sh", "-c", "command -v "+program)
	return exec.CommandContext(s.t.Context(), program, append([]string{"-h", "127.0.0.1", "-p", portOf(s.addr), "-V",
		strings.ReplaceAll(versionNames[s.version], ".", "")}, args...)...)
}
