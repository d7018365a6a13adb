package mq

import (
	"time"

	"github.com/qmgrd/qmgrd/internal/client"
)

// CCDT is a client channel definition table: where to find queue managers, for Options.CCDT. Tables are read in JSON; the
// binary ones that a queue manager of the vendor's writes are refused.
type CCDT struct {
	Channels []ClientChannel
}

// ClientChannel is one definition of a table: the attributes of a client-connection channel that this package obeys.
type ClientChannel struct {
	Name         string // CHANNEL, of the server-connection channel
	QueueManager string // QMNAME: the name, or that of a group, by which programs ask for it
	Addr         string // CONNAME: host:port, several with commas between them
	CipherSpec   string // SSLCIPH; blank: no TLS
	PeerName     string // SSLPEER: the pattern that the name in the server's certificate must match
	Weight       int    // CLNTWGHT: 0 comes first, others by chance
	NoAffinity   bool   // AFFINITY(NONE): the chance is a new one for each connection
	Heartbeat    time.Duration
	MaxMsgLength int
}

// ReadCCDT reads a table from a file. name is its path or a file URL, as in MQCCDTURL.
func ReadCCDT(name string) (*CCDT, error) { return publicTable(client.ReadCCDT(name)) }

// ParseCCDT reads a table in JSON. Definitions of other types than clientConnection are left out.
func ParseCCDT(data []byte) (*CCDT, error) { return publicTable(client.ParseCCDT(data)) }

// Matching lists the definitions for a queue manager name as MQCONN takes it, in the order in which they are to be tried: those
// whose QueueManager it is, without the asterisk that it may begin with. A blank name, or an asterisk alone, means those with a
// blank QueueManager. Of these the ones of weight 0 come first, by channel name, then the others by chance, each in proportion to
// its weight: one order for all programs of a machine, or with affinity none, a new one each time.
func (t *CCDT) Matching(name string) []ClientChannel {
	return publicChannels(t.internal().Matching(name))
}

func publicTable(t *client.CCDT, err error) (*CCDT, error) {
	if err != nil {
		return nil, publicError(err)
	}
	return &CCDT{Channels: publicChannels(t.Channels)}, nil
}

func publicChannels(list []client.Channel) (out []ClientChannel) {
	for _, c := range list {
		out = append(out, ClientChannel(c.Definition))
	}
	return out
}

func (t *CCDT) internal() *client.CCDT {
	if t == nil {
		return nil
	}
	out := &client.CCDT{}
	for _, c := range t.Channels {
		out.Channels = append(out.Channels, client.Channel{Definition: client.Definition(c)})
	}
	return out
}
