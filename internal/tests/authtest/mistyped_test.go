package authtest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// failLogins gives a name with a wrong password on every protocol.
func (r *rig) failLogins(name, amqpAddr, mqttAddr string) {
	r.t.Helper()
	const password = "wrong-secret"
	basic := func(c *http.Client, scheme string) error {
		req := r.request("", "POST", ordersPath, strings.NewReader("hi"))
		req.URL.Scheme = scheme
		req.SetBasicAuth(name, password)
		return tryRequest(c, req)
	}
	form := strings.NewReader(fmt.Sprintf(`{"username":%q,"password":%q}`, name, password))
	for protocol, err := range map[string]error{
		"MQ client":    r.put(mq.Options{User: name, Password: password}),
		"AMQP":         r.sendAMQP(amqpAddr, name, password),
		"MQTT":         r.connectMQTT(mqttAddr, name, password),
		"HTTP":         basic(r.browser(), "https"),
		"local socket": basic(r.HTTP(), "http"),
		"login form":   tryRequest(r.browser(), r.request("", "POST", loginPath, form)),
	} {
		if err == nil {
			r.t.Errorf("%s admitted %s", protocol, name)
		}
	}
}

func TestPasswordTypedAsUserNameIsNotRecorded(t *testing.T) {
	withFile := func(t *testing.T, ini string) *rig {
		r := newRig(t, ini)
		r.addUser("buyer")
		r.MQSC("ALTER AUTHINFO(FILE) AUTHTYPE(IDPWOS) CHCKLOCL(OPTIONAL)\nALTER QMGR CONNAUTH(FILE)\nREFRESH SECURITY")
		return r
	}
	withDirectory := func(t *testing.T, addr string) *rig {
		r := useDirectory(t, testnet.ConnName(addr))
		r.addUser("local")
		r.alterDirectory("CHCKLOCL(OPTIONAL)")
		return r
	}
	for name, c := range map[string]struct {
		start func(*testing.T) *rig
		known string
	}{
		"password file": {func(t *testing.T) *rig { return withFile(t, "") }, "buyer"},
		"password service": {func(t *testing.T) *rig {
			return withFile(t, "Security:\nPasswordSocket="+startPasswordService(t).Addr().String())
		}, "buyer"},
		"directory":         {func(t *testing.T) *rig { return withDirectory(t, StartSlapd(t, "", "").Addr) }, "buyer"},
		"directory is down": {func(t *testing.T) *rig { return withDirectory(t, testnet.FreeAddr(t)) }, "local"},
		"unchecked and blocked": {func(t *testing.T) *rig {
			r := withFile(t, "")
			r.MQSC(`ALTER AUTHINFO(FILE) AUTHTYPE(IDPWOS) CHCKCLNT(NONE)
ALTER QMGR CHLAUTH(ENABLED)
SET CHLAUTH('*') TYPE(ADDRESSMAP) ADDRESS('127.0.0.1') USERSRC(NOACCESS)
REFRESH SECURITY`)
			return r
		}, "buyer"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := c.start(t)
			amqpAddr, mqttAddr := r.startChannel("AMQP", ""), r.startChannel("MQTT", "")
			r.failLogins(c.known, amqpAddr, mqttAddr)
			r.WaitLog(`client refused: user \"` + c.known)
			r.WaitLog(`HTTP login of user \"` + c.known)
			for _, typed := range []string{"Tr0ub4dor", "Tr0ub4dor&3", "Tr0ub4dor-with-a-horse"} {
				r.failLogins(typed, amqpAddr, mqttAddr)
			}
			if top := r.local("", "GET", "/qmgrd/top", ""); strings.Contains(top, "Tr0ub4dor") || !strings.Contains(top, "Refused") {
				t.Error(top)
			}
			r.MQSC("ALTER QMGR CHLAUTH(DISABLED)")
			r.keepsSecret("Tr0ub4dor")
		})
	}
}
