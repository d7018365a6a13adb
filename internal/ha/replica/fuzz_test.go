package replica

import (
	"bytes"
	"errors"
	"hash/crc32"
	"io"
	"reflect"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// withChecksum repairs the checksum of an identity.
func withChecksum(b []byte) []byte {
	return le.AppendUint32(b[:identityLen-4:identityLen-4], crc32.Checksum(b[:identityLen-4], castagnoli))
}

func FuzzIdentity(f *testing.F) {
	f.Add(identity{phaseMember, 1, 2, 3, 4, 1, false}.encode(5))
	f.Fuzz(func(t *testing.T, b []byte) {
		id, err := parseIdentity(b, 5)
		if err != nil && len(b) >= identityLen {
			id, err = parseIdentity(withChecksum(b), 5)
		}
		if err != nil {
			return
		}
		// Either copy is enough.
		if second, err := parseIdentity(append(make([]byte, identityStride), id.encode(5)...), 5); err != nil || second != id {
			t.Fatalf("%+v became %+v, %v", id, second, err)
		}
	})
}

func FuzzMembers(f *testing.F) {
	f.Add(members{Group: 1, Index: 2, List: []member{{"alpha", 3, true}, {"beta", 5, false}}, Retired: []uint64{7}}.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := parseMembers(b)
		if err != nil {
			return
		}
		if again, err := parseMembers(m.encode()); err != nil || !reflect.DeepEqual(again.List, m.List) || again.Group != m.Group {
			t.Fatalf("%+v became %+v, %v", m, again, err)
		}
	})
}

// FuzzPayload gives the input to the parser of every kind of frame.
func FuzzPayload(f *testing.F) {
	m := &pb.Message{Type: pb.MsgSnap.Enum(), From: new(uint64(1)), Term: new(uint64(2)), Entries: []*pb.Entry{{Index: new(uint64(1))}}}
	for _, prefix := range [][]byte{nil, le.AppendUint64(nil, 4096)} {
		b, err := appendEnvelope(prefix, envelope{7, m})
		must(f, err)
		f.Add(b)
	}
	f.Add([]byte(`{"protocol":1,"queueManager":"QM1","from":"beta","to":"alpha"}`))
	f.Add([]byte(`{"id":1,"readsPatches":true,"group":2,"phase":3,"retired":[4],"replicas":{"beta":{"inSync":true}}}`))
	c := Config{QueueManager: "QM1", Name: "alpha", Instances: []Instance{{"alpha", "a:1"}, {"beta", "b:1"}}}
	f.Fuzz(func(t *testing.T, b []byte) {
		if in, err := parseEnvelope(b); err == nil {
			encoded, err := appendEnvelope(nil, in)
			must(t, err)
			if again, err := parseEnvelope(encoded); err != nil || again.group != in.group || !proto.Equal(again.message, in.message) {
				t.Fatalf("%v became %v, %v", in, again, err)
			}
		}
		if in, size, err := parseSnapshotHeader(b); err == nil && (size <= 0 || in.message == nil) {
			t.Fatalf("a snapshot of %d bytes", size)
		}
		if r, err := parseReport(b); err == nil && r.ID == 0 {
			t.Fatal("a report without an id")
		}
		if name, err := c.checkHello(b); err == nil && name != "beta" {
			t.Fatalf("%q was accepted", name)
		}
	})
}

func FuzzFrames(f *testing.F) {
	var stream bytes.Buffer
	must(f, errors.Join(writeFrame(&stream, frameData, []byte("data")), writeFrame(&stream, frameResult, encodeResult(errSnapshotDamaged))))
	f.Add(stream.Bytes())
	f.Add(stream.Bytes()[frameHeaderLen+4:])
	f.Fuzz(func(t *testing.T, b []byte) {
		var buf []byte
		var again bytes.Buffer
		for in := bytes.NewReader(b); ; {
			kind, payload, err := readFrame(in, &buf, dataFrameLen)
			if err != nil {
				break
			}
			must(t, writeFrame(&again, kind, payload))
		}
		if !bytes.HasPrefix(b, again.Bytes()) {
			t.Fatalf("the frames of %x are %x", b, again.Bytes())
		}
		if data, _ := io.ReadAll(&dataReader{in: bytes.NewReader(b)}); len(data) > again.Len() {
			t.Fatalf("%d bytes of data in %d bytes of frames", len(data), again.Len())
		}
		if readResult(bytes.NewReader(b)) == nil && (again.Len() == 0 || b[0] != frameResult) {
			t.Fatalf("%x counts as success", b)
		}
	})
}
