package clients

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/server/fap"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// Even an empty token is not taken for no credentials.
func TestCredentials(t *testing.T) {
	for _, c := range []struct {
		name string
		r    fap.ConnectRequest
		want access.ClientAttempt
	}{
		{"none", fap.ConnectRequest{}, access.ClientAttempt{}},
		{"a password", fap.ConnectRequest{Auth: &wire.ConAuth{AuthType: 1, User: "app", Password: "p"}, Protected: true},
			access.ClientAttempt{Credentials: access.Credentials{Given: true, User: "app", Password: "p"}, Unreadable: true}},
		{"blank", fap.ConnectRequest{Auth: &wire.ConAuth{AuthType: 1}}, access.ClientAttempt{}},
		{"compatibility mode", fap.ConnectRequest{User: "app", Password: "p"},
			access.ClientAttempt{Credentials: access.Credentials{Given: true, User: "app", Password: "p"}}},
		{"a token", fap.ConnectRequest{Auth: &wire.ConAuth{Token: "t"}},
			access.ClientAttempt{Credentials: access.Credentials{Given: true, IsToken: true, Token: "t"}}},
		{"a token by its type", fap.ConnectRequest{Auth: &wire.ConAuth{AuthType: 2}},
			access.ClientAttempt{Credentials: access.Credentials{Given: true, IsToken: true}}},
		{"both", fap.ConnectRequest{Auth: &wire.ConAuth{AuthType: 1, User: "app", Password: "p", Token: "t"}},
			access.ClientAttempt{Credentials: access.Credentials{Given: true, User: "app", IsToken: true, Token: "t"}}},
	} {
		a := access.ClientAttempt{}
		credentials(&a, &c.r)
		if a.Credentials != c.want.Credentials || a.Unreadable != c.want.Unreadable {
			t.Errorf("%s: %+v", c.name, a)
		}
	}
}
