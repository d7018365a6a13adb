package message

import (
	"bytes"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

func withFolders(t testing.TB, folders ...string) Message {
	m := jmsMessage(t)
	header := mqi.RFH2{Encoding: m.MD.Encoding, CodedCharSetID: 1208, Format: mqi.MQFMT_STRING, NameValueCCSID: 1208, Folders: folders}
	data, err := header.Append(nil, mqi.NativeCoding(819))
	if err != nil {
		t.Fatal(err)
	}
	m.Data = append(data, "<a/>"...)
	return m
}

func deadLetter(t testing.TB, m Message) Message {
	header := mqi.DLH{Reason: 2053, Format: m.MD.Format, Encoding: m.MD.Encoding, CodedCharSetID: m.MD.CodedCharSetID}
	data, err := header.Append(nil, mqi.NativeCoding(819))
	if err != nil {
		t.Fatal(err)
	}
	m.MD.Format, m.Data = mqi.MQFMT_DEAD_LETTER_HEADER, append(data, m.Data...)
	return m
}

func TestChangingOnePropertyKeepsTheOthers(t *testing.T) {
	const others = `<x>&lt;n xmlns:xsi="` + xsiNamespace + `" xsi:nil="true"/&gt;</x><none xsi:nil="true"/>`
	m, err := compute(t, withFolders(t, "<usr>"+others+"</usr>"), "COPY; SET OutputRoot.MQRFH2.usr.m = 1;")
	if want := withFolders(t, "<usr>"+others+"<m>1</m></usr>"); err != nil || !bytes.Equal(m.Data, want.Data) {
		t.Errorf("gave %q, %v", m.Data, err)
	}
}

func TestDeadLetterMayHaveAMalformedMQRFH2(t *testing.T) {
	m := jmsMessage(t)
	m.Data = m.Data[:40]
	dead := deadLetter(t, m)
	expect(t, dead, "SET Out.r = ROW(InputRoot.MQDLH.Reason, LENGTH(InputRoot.BLOB.BLOB) AS n);", "<r><Reason>2053</Reason><n>40</n></r>")
	if out, err := compute(t, dead, "COPY;"); err != nil || out.MD != dead.MD || !bytes.Equal(out.Data, dead.Data) {
		t.Errorf("gave %+v, %q, %v", out.MD, out.Data, err)
	}
}

// Each copy of a large header must be charged for, except the one that holds its decoded folders.
func TestLargeHeadersAreNotCopiedFreely(t *testing.T) {
	const size = 4 << 20
	in := withFolders(t, "<big>"+strings.Repeat("x", size)+"</big>")
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	root, _ := Parse(in)
	out, err := Serialize(root, esql.ParseOptions{})
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; err != nil || !bytes.Equal(out.Data, in.Data) || allocated > size*3/2 {
		t.Errorf("passing it on allocated %d bytes, %v", allocated, err)
	}
	Set(root.Child("MQRFH2"), "Flags", esql.Int(1))
	memory := &esql.Memory{}
	if _, err := Serialize(root, esql.ParseOptions{Memory: memory}); err != nil || memory.Mark() < 2*size {
		t.Errorf("rewriting it was charged %d bytes, %v", memory.Mark(), err)
	}
}

// readAndPassOn checks that a message stays the same although all of it has been read, whether or not it is well formed.
func readAndPassOn(t *testing.T, dead bool, data []byte) {
	in := Message{MD: jmsMessage(t).MD, Data: data}
	if dead {
		in.MD.Format = mqi.MQFMT_DEAD_LETTER_HEADER
	}
	root, _ := Parse(in)
	for part := root.First(); part != nil; part = part.Next() {
		_ = new(esql.Memory).Expand(part) // a part that cannot be parsed must be passed on too
		for folder := part.First(); folder != nil; folder = folder.Next() {
			_ = new(esql.Memory).Expand(folder)
		}
	}
	if out, err := Serialize(root, esql.ParseOptions{}); err != nil || out.MD != in.MD || !bytes.Equal(out.Data, data) {
		t.Fatalf("%q\ngave %q, %v", data, out.Data, err)
	}
}

func TestDamagedHeadersArePassedOnUnchanged(t *testing.T) {
	m := withFolders(t, "<mcd><Msd>xmlnsc</Msd></mcd>", `<usr><n dt="i4">7</n></usr>`)
	for dead, data := range map[bool][]byte{false: m.Data, true: deadLetter(t, m).Data} {
		for i := range data {
			readAndPassOn(t, dead, data[:i])
			for _, b := range []byte{0, 1, 4, '\t', ' ', '-', ':', '<', 'Z', 0xB0, 0xFF} {
				damaged := slices.Clone(data)
				damaged[i] = b
				readAndPassOn(t, dead, damaged)
			}
		}
	}
}

func FuzzParse(f *testing.F) {
	m := jmsMessage(f)
	f.Add(m.Data)
	f.Add(m.Data[:40])
	f.Add(deadLetter(f, m).Data)
	f.Fuzz(func(t *testing.T, data []byte) {
		readAndPassOn(t, false, data)
		readAndPassOn(t, true, data)
	})
}

func TestBodyInAnUnsupportedDomainIsNotNull(t *testing.T) {
	m := withFolders(t, "<mcd><Msd>mrm</Msd></mcd>")
	m.Domain = "BLOB"
	expect(t, m, "SET Out.r = InputBody.order.id;", "!the MRM domain is not supported")
	expect(t, m, "SET Out.r = InputBody.BLOB IS NULL;", "<r>false</r>")
}
