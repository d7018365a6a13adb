package channels_test

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel/frame"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/version"
	"github.com/qmgrd/qmgrd/internal/wire"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// transmission returns a persistent message for Q on B with its MQXQH.
func transmission(user, text string) []byte {
	md := mqi.DefaultMD()
	md.UserIdentifier, md.Persistence = user, mqi.MQPER_PERSISTENT
	return append(xmitq.AppendHeader(nil, &xmitq.Header{RemoteQName: "Q", RemoteQMgrName: "B", MD: md}, 1208), text...)
}

// callAs plays sender A.B of queue manager X. It sends the frames, then raw, and returns the receiver's last frame.
func callAs(t *testing.T, n *testnet.Node, product string, frames []frame.Frame, raw string) (last frame.Frame) {
	t.Helper()
	nc, err := net.Dial("tcp", n.Addr)
	must(t, err)
	defer nc.Close()
	must(t, nc.SetDeadline(time.Now().Add(testnet.Timeout)))
	_, err = nc.Write(frame.Encoder{}.Append(nil, &frame.Frame{Type: wire.InitialData, ID: &wire.ID{FAP: 12, Channel: "A.B", QMgr: "X",
		Product: product, MaxBatch: 2, MaxMsgLength: 1000, MaxTransmission: wire.MinTransmission, SeqWrap: 999999999}}))
	must(t, err)
	in := frame.NewReader(nc)
	if last, err = in.Read(); last.Type != wire.InitialData {
		must(t, err)
		return last
	}
	var out []byte
	for _, f := range frames {
		out = frame.Encoder{}.Append(out, &f)
	}
	_, err = nc.Write(append(out, raw...))
	must(t, errors.Join(err, nc.(*net.TCPConn).CloseWrite()))
	for f, err := in.Read(); err == nil; f, err = in.Read() {
		last = f
	}
	return last
}

func messageFrame(seq int32, text string) frame.Frame {
	return frame.Frame{Type: wire.Message, LUWID: 7, Number: seq, Data: transmission("", text)}
}

func TestMalformedTrafficEndsOnlyItsOwnInstance(t *testing.T) {
	p := newPair(t, "")
	p.transfer("before")
	for name, c := range map[string]struct {
		frames []frame.Frame
		raw    string
		want   wire.Code
	}{
		"not a segment":    {nil, "GET / HTTP/1.1\r\n", wire.CodeInvalidData},
		"huge segment":     {nil, "TSH \xff\xff\xff\xff", wire.CodeInvalidData},
		"no MQXQH":         {[]frame.Frame{{Type: wire.Message, Number: 2, Data: []byte("bare")}}, "", wire.CodeInvalidData},
		"too long":         {[]frame.Frame{messageFrame(2, strings.Repeat("x", 1000))}, "", wire.CodeInvalidData},
		"gap":              {[]frame.Frame{messageFrame(3, "")}, "", frame.CodeSequence},
		"batch too large":  {[]frame.Frame{messageFrame(2, ""), messageFrame(3, "")}, "", wire.CodeInvalidData},
		"wrong batch":      {[]frame.Frame{{Type: wire.StatusData, Flags: wire.FlagConfirm, LUWID: 8}}, "", wire.CodeInvalidData},
		"reset in a batch": {[]frame.Frame{{Type: wire.Reset, Number: 1}}, "", wire.CodeInvalidData},
		"client call":      {[]frame.Frame{{Type: wire.MQGET}}, "", wire.CodeInvalidData},
	} {
		frames := append([]frame.Frame{{Type: wire.Resync, Number: 1}, messageFrame(1, name)}, c.frames...)
		if got := callAs(t, p.b, "QMGD0001SDRN", frames, c.raw); got.Code != c.want {
			t.Errorf("%s: status %d %q, want %d", name, got.Code, got.Data, c.want)
		}
	}
	trace := persistent("{not a trace")
	trace.Format = route.Format
	p.a.PutMessage("R", trace)
	deadLetter(t, p.b, mqi.MQRC_FORMAT_ERROR)
	p.transfer("after")
	p.a.WaitFor(chstatus, " MSGS(3)")
}

func TestPartnersExchangeTheirRelease(t *testing.T) {
	p := newPair(t, "")
	p.transfer("first")
	for _, n := range []*testnet.Node{p.a, p.b} {
		n.WaitFor(chstatus, "RPRODUCT(QMGD)", fmt.Sprintf("RVERSION(%08d)", version.Number(version.Version)))
	}
}

func TestPartnerWith040IsRefused(t *testing.T) {
	t.Parallel()
	b := testnet.Start(t, "B", testnet.Options{})
	b.MQSC("DEFINE CHANNEL(A.B) CHLTYPE(RCVR)\nDEFINE QLOCAL(Q)")
	callAs(t, b, "QMGD0001SDR", []frame.Frame{{Type: wire.Resync, Number: 1}, messageFrame(1, "old")}, "")
	b.WaitLog("0.4.0 or earlier", version.UpgradeStep)
	holds(t, b, "Q")
}

func TestForeignPartnersNeedPermission(t *testing.T) {
	t.Parallel()
	only := messageFrame(1, "foreign")
	only.Flags = wire.FlagConfirm
	for allowed, want := range map[string][]string{"NO": nil, "YES": {"foreign"}} {
		b := testnet.Start(t, "B", testnet.Options{INI: "Channels:\n ForeignPartners=" + allowed + "\n"})
		b.MQSC("DEFINE CHANNEL(A.B) CHLTYPE(RCVR)\nDEFINE QLOCAL(Q)")
		callAs(t, b, "OTHER", []frame.Frame{only}, "")
		holds(t, b, "Q", want...)
		if want == nil {
			b.WaitLog("AMQ9503", "ForeignPartners=YES")
		}
	}
}

func TestForeignSenderIsNotToldOfDeadLetters(t *testing.T) {
	t.Parallel()
	b := testnet.Start(t, "B", testnet.Options{INI: "Channels:\n ForeignPartners=YES\n"})
	b.MQSC("DEFINE CHANNEL(A.B) CHLTYPE(RCVR)")
	only := messageFrame(1, "for a missing queue")
	only.Flags = wire.FlagConfirm
	if reply := callAs(t, b, "OTHER", []frame.Frame{only}, ""); reply.Flags != wire.FlagAccepted {
		t.Errorf("%+v", reply)
	}
	b.WaitDepth("DLQ", 1)
}
