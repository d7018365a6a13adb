package mq

import (
	"crypto/tls"

	"github.com/qmgrd/qmgrd/internal/client"
)

// KeyRepository reads the certificates of MQSSLKEYR for Options.TLS: name is a PKCS#12 or PEM file, or either without its ending
// (.p12, .pem). Its authorities are trusted, and with a private key its certificate is shown to servers that ask for one.
// password is that of PKCS#12.
//
// As with MQ clients the server's certificate must come from one of the authorities, while the name in it may be any: the
// SSLPEER of a definition table (CCDT) restricts that, or a VerifyConnection of your own.
func KeyRepository(name, password string) (*tls.Config, error) {
	return client.KeyRepository(name, password, "")
}
