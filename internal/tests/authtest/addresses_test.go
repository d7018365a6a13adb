package authtest

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/mq"
)

func (r *rig) mapAddress(pattern, attributes string) string {
	return r.MQSC("SET CHLAUTH(APP) TYPE(ADDRESSMAP) ADDRESS('%s') %s ACTION(REPLACE)", pattern, attributes)
}

func TestEveryFormOfAnAddressBlocks(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	const runcheck = "DISPLAY CHLAUTH(APP) MATCH(RUNCHECK) ADDRESS('%s') CLNTUSER('x')"
	for _, pattern := range []string{"::ffff:7f00:1", "::FFFF:7f00:*", "::ffff:127.0.0.1", "0:0:0:0:0:ffff:127.*", "127.*.1"} {
		if out := r.mapAddress(pattern, "USERSRC(NOACCESS)"); strings.Contains(out, "AMQ8995W") {
			t.Error(out)
		}
		r.denies(mq.Options{}, pattern)
		contains(t, r.MQSC(runcheck, "192.0.2.1"), "AMQ9783I")
		r.MQSC("SET CHLAUTH(APP) TYPE(ADDRESSMAP) ACTION(REMOVEALL)")
	}
	r.mapAddress("2001:*:5", "USERSRC(NOACCESS)")
	contains(t, r.MQSC(runcheck, "2001:db8:0:7::5"), "NOACCESS")
	contains(t, r.MQSC(runcheck, "2001:db8:5::6"), "AMQ9783I")
}

func TestAmbiguousAddressesAreRefused(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.fails("SET CHLAUTH(APP) TYPE(ADDRESSMAP) ADDRESS('2001:db8::*') USERSRC(NOACCESS)", "only 2001:db8:0:0:0:0:0:*")
	r.fails("SET CHLAUTH('*') TYPE(BLOCKADDR) ADDRLIST('10.*','fe80::*')", "fe80::* is ambiguous")
}
