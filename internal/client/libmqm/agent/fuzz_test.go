package agent

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/client"
	"github.com/qmgrd/qmgrd/internal/client/libmqm/abi"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq/mqtest"
)

// The handles that FuzzRequests starts with.
const (
	testHconn       = 1<<generationShift | 1
	testHobj        = 1
	testHmsg  int64 = 1<<48 + 1
)

// encodeRequest writes a request as the library does. Every argument is both input and output.
func encodeRequest(v verb, arguments ...any) []byte {
	var sizes [2 * maxArguments]int32
	var data []byte
	for i, a := range arguments {
		before := len(data)
		switch a := a.(type) {
		case nil:
			sizes[2*i] = -1
			continue
		case int:
			data = appendInts(data, int32(a))
		case string:
			data = append(data, a...)
		default:
			data, _ = binary.Append(data, native, a)
		}
		sizes[2*i], sizes[2*i+1] = int32(len(data)-before), int32(len(data)-before)
	}
	return slices.Concat(appendInts(nil, int32(v), testHconn, 1, int32(len(arguments))), appendInts(nil, sizes[:]...), data)
}

func seedRequests() [][]byte {
	md, od, pmo, cbd, room := fullMD(), abi.DefaultMQOD(), abi.DefaultMQPMO(), abi.DefaultMQCBD(), string(make([]byte, objectRecordSize))
	od.Version, od.RecsPresent, cbd.CallbackFunction = 4, 1, 1
	pmo.Version, pmo.RecsPresent, pmo.PutMsgRecFields, pmo.NewMsgHandle = 3, 1, mqi.MQPMRF_FEEDBACK, testHmsg
	return [][]byte{
		encodeRequest(verbConn, 0, room, "QM1", 0, "program\x00/\x00A=b\x00", abi.DefaultMQCNO(), abi.DefaultMQCDClientConn()),
		encodeRequest(verbOpen, od, room, abi.MQRR{}, "topic", "a = 1", room, mqi.MQOO_OUTPUT, 0),
		encodeRequest(verbPut, testHobj, md, pmo, 0, abi.MQRR{}, "data"),
		encodeRequest(verbGet, testHobj, md, abi.DefaultMQGMO(), room, 0),
		encodeRequest(verbSet, testHobj, mqi.MQIA_INHIBIT_PUT, 1, nil),
		encodeRequest(verbSub, 0, 0, abi.DefaultMQSD(), "topic", "name", nil, nil, room),
		encodeRequest(verbStat, mqi.MQSTAT_TYPE_RECONNECTION, abi.DefaultMQSTS(), room, room),
		encodeRequest(verbCB, mqi.MQOP_REGISTER, testHobj, cbd, md, abi.DefaultMQGMO()),
		encodeRequest(verbSetMP, testHmsg, abi.DefaultMQSMPO(), 0, "Root.MQMD.Format", abi.DefaultMQPD(), mqi.MQTYPE_STRING, "MQSTR"),
		encodeRequest(verbInqMP, testHmsg, abi.DefaultMQIMPO(), room, 0, "%", abi.DefaultMQPD(), 0, room, 0),
		encodeRequest(verbMHBuf, testHmsg, abi.DefaultMQMHBO(), 0, "%", md, room, 0),
		encodeRequest(verbBufMH, testHmsg, abi.DefaultMQBMHO(), md, room, 0),
	}
}

// Whatever a program sends, the agent neither panics nor writes beyond an argument. The connection is closed, so that calls
// end where they would be sent, and MQCONN is only decoded, so that no input can name a host or a file.
func FuzzRequests(f *testing.F) {
	server, err := mqtest.NewServer(mqtest.Config{})
	if err != nil {
		f.Fatal(err)
	}
	core, err := client.Connect(f.Context(), client.Options{Addr: server.Addr, Channel: mqtest.Channel, NewReceiver: newBell})
	if err == nil {
		core.Close()
	}
	if err = errors.Join(err, server.Close()); err != nil {
		f.Fatal(err)
	}
	property := slices.Concat(encodeRequest(verbCrtMH, abi.DefaultMQCMHO(), testHmsg),
		encodeRequest(verbSetMP, testHmsg, abi.DefaultMQSMPO(), 0, "n", abi.DefaultMQPD(), mqi.MQTYPE_INT32, 7))
	for _, seed := range seedRequests() {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		a := newAgent(1, 1)
		c := newConnection(a)
		c.core = core
		c.addObject(&object{options: mqi.MQOO_INPUT_SHARED | mqi.MQOO_OUTPUT})
		a.add(c)
		ch := newChannel(struct {
			io.Reader
			io.Writer
		}{bytes.NewReader(slices.Concat(property, input)), io.Discard})
		for i := 0; ; i++ {
			r, err := ch.readRequest()
			if err != nil {
				return
			}
			if r.verb == verbConn {
				p := readConnect(r)
				err = cmp.Or(p.check(), p.checkCD(), p.checkTLS())
			} else if err = a.run(r); i < 2 && err != nil {
				t.Fatalf("the request that prepares the message handle: %v", err)
			}
			for _, w := range r.writes {
				if room := r.arguments[w.index].room; len(w.data) > room {
					t.Fatalf("verb %d writes %d bytes to argument %d, which has %d", r.verb, len(w.data), w.index, room)
				}
			}
			ch.sendResult(r, err)
		}
	})
}

// No mqclient.ini overrides the environment.
func FuzzIni(f *testing.F) {
	f.Add("# comment\nCHANNELS:\n ServerConnectionParms = A/TCP/b\n DefRecon=YES\nTCP:\n KeepAlive=Yes\n")
	f.Fuzz(func(t *testing.T, content string) {
		s := parseSettings([]byte("program\x00/\x00MQSERVER=mine\x00"))
		if s.parseIni("mqclient.ini", content) == nil && s.get("MQSERVER") != "mine" {
			t.Fatalf("MQSERVER is %q", s.get("MQSERVER"))
		}
	})
}
