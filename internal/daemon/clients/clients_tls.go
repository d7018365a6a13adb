package clients

import (
	"crypto/tls"
	"errors"

	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/fap"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// TLS of server-connection channels.

// tlsConfig is built for each peer, so that reloaded keys apply to the next connection.
func (c *Server) tlsConfig(peer *begun) *tls.Config {
	return c.keys.Server(func(channel string) tlsconfig.Policy {
		peer.channel = channel
		if p, ok := c.channels.TLSPolicy(channel); ok {
			return p
		}
		sc, _ := c.qm.ServerConn(channel)
		return tlsPolicy(&sc)
	})
}

func tlsPolicy(sc *qmgr.ServerConn) tlsconfig.Policy {
	return tlsconfig.Policy{CipherSpec: sc.SSLCiph, CertLabel: sc.CertLabel, PeerName: sc.SSLPeer, NeedCert: sc.NeedCert}
}

var mismatchCodes = map[string]wire.Code{"SSLCIPH": wire.CodeCipherSpec, "SSLCAUTH": wire.CodeClientCertificate, "SSLPEER": wire.CodePeerName}

// checkTLS compares what was negotiated with what the channel prescribes.
func checkTLS(keys *tlsconfig.Keys, sc *qmgr.ServerConn, st *tls.ConnectionState) error {
	if m := keys.Check(tlsPolicy(sc), st, "client"); m != nil {
		return &fap.Refusal{Code: mismatchCodes[m.Attribute], Err: m}
	}
	return nil
}

// sslEvent raises Channel SSL Error.
func (c *Server) sslEvent(sc *qmgr.ServerConn, host string, err error) {
	e := mqi.Event{Reason: mqi.MQRC_CHANNEL_SSL_ERROR, Channel: sc.Name, ConnName: host}
	var r *fap.Refusal
	if errors.As(err, &r) {
		switch r.Code {
		case wire.CodePeerName:
			e.Qualifier, e.SSLPeer = mqi.MQRQ_SSL_PEER_NAME_ERROR, sc.SSLPeer
		case wire.CodeClientCertificate:
			e.Qualifier = mqi.MQRQ_SSL_CLIENT_AUTH_ERROR
		default:
			e.Qualifier = mqi.MQRQ_SSL_CIPHER_SPEC_ERROR
		}
	}
	c.qm.RaiseEvent(e)
}
