// Package resolvetest provides name servers and a proxy for tests. Importing it keeps all DNS queries inside the process.
package resolvetest

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"

	"golang.org/x/net/dns/dnsmessage"
)

// Behavior is how the name servers treat a name.
type Behavior int

const (
	Answers     Behavior = iota
	FirstSilent          // a query is answered when the resolver repeats it, after its timeout
	Fails                // SERVFAIL
	NoSuchName
)

type record struct {
	behavior Behavior
	kind     dnsmessage.Type
	body     dnsmessage.ResourceBody
	queries  atomic.Int32
}

var (
	records sync.Map // *record by name
	serial  atomic.Int32
)

func init() {
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go serve(server)
		return client, nil
	}}
}

// NewHost returns a name of 127.0.0.1 that has never been looked up.
func NewHost(b Behavior) string {
	name := fmt.Sprintf("host%d.example", serial.Add(1))
	SetAddress(name, "127.0.0.1", b)
	return name
}

// SetAddress gives a name an IPv4 address.
func SetAddress(name, ip string, b Behavior) {
	records.Store(name+".", &record{behavior: b, kind: dnsmessage.TypeA, body: &dnsmessage.AResource{A: netip.MustParseAddr(ip).As4()}})
}

// SetName gives an IPv4 address a name.
func SetName(ip, name string, b Behavior) {
	a := netip.MustParseAddr(ip).As4()
	records.Store(fmt.Sprintf("%d.%d.%d.%d.in-addr.arpa.", a[3], a[2], a[1], a[0]),
		&record{behavior: b, kind: dnsmessage.TypePTR, body: &dnsmessage.PTRResource{PTR: dnsmessage.MustNewName(name + ".")}})
}

func serve(conn net.Conn) {
	defer conn.Close()
	var length uint16
	for binary.Read(conn, binary.BigEndian, &length) == nil {
		var m dnsmessage.Message
		query := make([]byte, length)
		if _, err := io.ReadFull(conn, query); err != nil || m.Unpack(query) != nil {
			return
		}
		if reply := answer(m.ID, m.Questions[0]); reply != nil {
			data, _ := reply.Pack() // the resolver reports a bad or missing reply
			_, _ = conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(data))), data...))
		}
	}
}

// answer returns nil for silence.
func answer(id uint16, q dnsmessage.Question) *dnsmessage.Message {
	m := &dnsmessage.Message{Header: dnsmessage.Header{ID: id, Response: true, Authoritative: true}, Questions: []dnsmessage.Question{q}}
	found, _ := records.Load(q.Name.String())
	switch r, _ := found.(*record); {
	case r == nil || r.behavior == NoSuchName:
		m.RCode = dnsmessage.RCodeNameError
	case r.behavior == Fails:
		m.RCode = dnsmessage.RCodeServerFailure
	case r.kind == q.Type:
		count := r.queries.Add(1)
		if r.behavior == FirstSilent && count%2 == 1 {
			return nil
		}
		m.Answers = []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}, Body: r.body}}
	}
	return m
}
