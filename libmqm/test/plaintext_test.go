//go:build linux

package test

import (
	"os"
	"os/exec"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
)

// In the test's own network namespace, 192.0.2.2 is reached from 192.0.2.1, and so counts as another machine.
const distantHost = `ip link set lo up && ip addr add 192.0.2.1/32 dev lo && ip route add local 192.0.2.2 dev lo src 192.0.2.1 && exec "$@"`

func TestPasswordDoesNotLeaveTheMachineInPlaintext(t *testing.T) {
	testtier.Long(t)
	needRoot(t)
	if os.Getenv("IN_NAMESPACE") == "" {
		cmd := exec.CommandContext(t.Context(), "unshare", "-n", "sh", "-c", distantHost, "sh", os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), "IN_NAMESPACE=1", "REQUIRE_MQI=1")
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	r := newRig(t, "plain")
	r.defineChannels()
	r.check(qmdir.EditUsers(r.DataDir, r.Name, func(u *auth.Users) error {
		return u.Set("chief", "a long password", []string{auth.AdminGroup})
	}))
	r.MQSC("DEFINE LISTENER(ANY) TRPTYPE(TCP) PORT(1414)\nSTART LISTENER(ANY)\nREFRESH SECURITY")
	r.env = append(r.env, "CONNAME=192.0.2.2(1414)")
	r.runAndExpect("distant_credentials", "would cross the network in plaintext")
}
