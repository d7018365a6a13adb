package client

import (
	"crypto/tls"
	"net"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// A password or token goes to another machine without TLS only if the server offers that. The client asks by proposing protectedLevel:
// a server that accepts plaintext answers with a lower one. Any other would expect an algorithm that is not public.

// protectedLevel is the first protocol level at which a client protects its password.
const protectedLevel = level + 1

const passwordProtectionError Reason = mqi.MQRC_PASSWORD_PROTECTION_ERROR

var errPlaintextNotOffered = &refused{reason: passwordProtectionError,
	CodeText: "the credentials were not sent, because they would cross the network in plaintext; use TLS, " +
		"or set PlainPasswords=YES in the Security stanza of the queue manager's qm.ini"}

// exposesCredentials reports whether a password or token would leave this machine unencrypted.
func exposesCredentials(o *Options, nc net.Conn) bool {
	hasSecret := o.Token != "" || o.User != "" && o.Password != ""
	remote, isTCP := nc.RemoteAddr().(*net.TCPAddr)
	if _, isTLS := nc.(*tls.Conn); !hasSecret || isTLS || !isTCP {
		return false
	}
	local, _ := nc.LocalAddr().(*net.TCPAddr)
	return !remote.IP.IsLoopback() && (local == nil || !local.IP.Equal(remote.IP))
}
