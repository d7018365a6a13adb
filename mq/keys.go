package mq

import (
	"crypto/tls"

	"github.com/qmgrd/qmgrd/internal/client"
)

// KeyRepository reads the certificates of MQSSLKEYR for Options.TLS: name is a PKCS#12, PEM or CMS file, with or without its ending
// (.p12, .pem, .kdb). Its authorities are trusted, and with a private key its certificate is shown to servers that ask for one.
// password is that of the PKCS#12 or CMS file. Of several keys, the one labelled ibmwebspheremq and the user ID is preferred.
//
// As with MQ clients the server's certificate must come from one of the authorities, while the name in it may be any: the
// SSLPEER of a definition table (CCDT) restricts that, or a VerifyConnection of your own.
func KeyRepository(name, password string) (*tls.Config, error) {
	config, err := client.KeyRepository(name, password, "")
	return config, publicError(err)
}
