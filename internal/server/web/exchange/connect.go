package exchange

import (
	"cmp"
	"errors"
	"net"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// ApplREST is the application name of the connections of the REST API.
const ApplREST = "qmgrd REST"

// Connect makes an MQI connection for the user of a request: the one that the system names, or the one that credentials prove.
// On the local socket, CHCKLOCL says whether there must be some.
func Connect(m *qmgr.Manager, r *http.Request, o qmgr.ConnectOptions) (*qmgr.Conn, error) {
	o.PID, o.Caller = PIDOf(r), cmp.Or(o.Caller, qmgr.CallerRequest)
	if MechanismOf(r) != "" {
		o.ConnName, _, _ = net.SplitHostPort(r.RemoteAddr)
		return m.Connect(r.Context(), IdentityOf(r), o)
	}
	cred := access.Credentials{}
	cred.User, cred.Password, cred.Given = r.BasicAuth()
	id, err := m.Access().AdmitLocal(r.Context(), IdentityOf(r), cred)
	if err != nil {
		return nil, err
	}
	c, err := m.Connect(r.Context(), id, o)
	if err == nil {
		LoggedIn(r)
	}
	return c, err
}

// Leave ends a connection that has no unit of work: in order, unless the request was broken off.
func Leave(r *http.Request, c *qmgr.Conn) {
	if r.Context().Err() == nil {
		_ = c.Disconnect(r.Context())
	}
	c.Break()
}

// IsReason reports whether an MQI call ended with a reason code.
func IsReason(err error, rc mqi.RC) bool {
	var e *mqi.Error
	return errors.As(err, &e) && e.RC == rc
}
