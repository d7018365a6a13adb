package messaging

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// A trigger message is read as its descriptor says: one that came from a machine with EBCDIC and the other byte order starts
// its program like any other.
func TestTriggerMessageCoding(t *testing.T) {
	for _, c := range []mqi.Coding{mqi.NativeCoding(1208), mqi.NativeCoding(819), {Encoding: 273, CCSID: 500}} {
		tm := mqi.TM{QName: "APP.Q", ProcessName: "APP", ApplType: mqi.MQAT_UNIX, ApplID: "printf %s", UserData: "it's ü"}
		body, err := tm.Append(nil, c)
		if err != nil {
			t.Fatal(err)
		}
		var out, complaints bytes.Buffer
		e := &cli.Env{Ctx: context.Background(), Stdout: &out, Stderr: &complaints}
		m := &api.Message{Format: mqi.MQFMT_TRIGGER, Encoding: c.Encoding, CodedCharSetID: c.CCSID, BodyBase64: body}
		if err := startTriggered(e, &api.Client{QM: "QM1"}, &strays{e: e, queue: "INITQ"}, m); err != nil {
			t.Fatal(err)
		}
		_, arg, _ := strings.Cut(out.String(), "\n")
		tmc, _, err := mqi.ParseTMC2([]byte(arg), mqi.NativeCoding(1208))
		if err != nil || tmc.QName != "APP.Q" || tmc.UserData != "it's ü" || tmc.QMgrName != "QM1" {
			t.Errorf("%+v: %+v %v, said %q %q", c, tmc, err, out.String(), complaints.String())
		}
	}
}
