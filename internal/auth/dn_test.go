package auth

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"testing"
)

func TestSerialNumberIsTheCertificates(t *testing.T) {
	name := SubjectOf(&x509.Certificate{SerialNumber: big.NewInt(0x0A1B), Subject: pkix.Name{Names: []pkix.AttributeTypeAndValue{
		{Type: []int{2, 5, 4, 3}, Value: "app"}, {Type: []int{2, 5, 4, 5}, Value: "77"}}}})
	if name.String() != "SERIALNUMBER=0A:1B,CN=app" {
		t.Errorf("the name is %s", name)
	}
	for serial, want := range map[string]bool{"0A:1B": true, "a1b": true, "00:0a:1b": true, "0A:*": true, "0A:1C": false, "77": false} {
		if MatchPeer("SERIALNUMBER="+serial+",CN=app", name) != want {
			t.Errorf("%s: want %v", serial, want)
		}
	}
}
