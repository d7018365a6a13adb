package client

import (
	"os/user"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
)

func TestKeyDatabasePresentsOneKey(t *testing.T) {
	const name = "../auth/tlsconfig/testdata/two-keys"
	for label, want := range map[string]string{"": "marked", "FIRST": "first"} {
		c, err := KeyRepository(name, "secret", label)
		if err != nil || len(c.Certificates) != 1 || c.Certificates[0].Leaf.Subject.CommonName != want {
			t.Errorf("label %q does not select %q: %v", label, want, err)
		}
	}
	if _, err := KeyRepository(name, "", ""); err == nil || !strings.Contains(err.Error(), "MQKEYRPWD") {
		t.Errorf("without a password: %v", err)
	}
}

func TestDefaultLabelIsTheUsers(t *testing.T) {
	u, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	own, other := labelPrefix+u.Username, labelPrefix+"another"
	if got := defaultLabel(&auth.KeyStore{Keys: []auth.LabelledKey{{Label: other}, {Label: own}}, DefaultLabel: other}); got != own {
		t.Errorf("got %q, want %q", got, own)
	}
}
