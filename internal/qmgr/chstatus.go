package qmgr

import "time"

// ChannelInstance is a running instance of a server-connection channel.
type ChannelInstance struct {
	Channel  string
	ConnName string // address of the client, without its port
	Local    string // address(port) here
	Number   uint32 // tells the instances of a run apart

	User    string // who the client is for the queue manager, MCAUSER
	Appl    string // RAPPLTAG
	Product string // identifier and version of the client, "MQJB09040100"

	Stopping bool // it was asked to end
	Getting  bool // a get waits

	SecProt, Cipher, Peer, Issuer string // of TLS, blank without

	Conversations, MaxConversations int // the latter 0: not shared
	Heartbeat                       time.Duration
	Started, LastCall               time.Time // the latter zero: no call yet
	Calls                           int64
	BytesIn, BytesOut               int64
	BuffersIn, BuffersOut           int64
}
