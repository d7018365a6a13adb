package exchange

import (
	"context"
	"net"
	"net/http"
	"strings"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/peercred"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

type (
	identityKey  struct{}
	mechanismKey struct{}
	pidKey       struct{}
	connKey      struct{}
)

// WithConn records the connection of requests, and the process at its other end, or 0.
func WithConn(ctx context.Context, c net.Conn, pid int) context.Context {
	return context.WithValue(context.WithValue(ctx, connKey{}, c), pidKey{}, pid)
}

// WithIdentity records the caller.
func WithIdentity(ctx context.Context, id auth.Identity) context.Context {
	return context.WithValue(ctx, identityKey{}, id)
}

// WithMechanism records how the caller authenticated: "basic", "form" or "clientCertificate".
func WithMechanism(ctx context.Context, mechanism string) context.Context {
	return context.WithValue(ctx, mechanismKey{}, mechanism)
}

// IdentityOf returns the caller.
func IdentityOf(r *http.Request) auth.Identity {
	id, _ := r.Context().Value(identityKey{}).(auth.Identity)
	return id
}

// MechanismOf is empty when the caller is known only by its connection.
func MechanismOf(r *http.Request) string {
	mechanism, _ := r.Context().Value(mechanismKey{}).(string)
	return mechanism
}

// PIDOf is the process at the other end of a local socket, 0 when that is not known.
func PIDOf(r *http.Request) int {
	pid, _ := r.Context().Value(pidKey{}).(int)
	return pid
}

// LoggedIn stops counting the connection of a request against the limit on anonymous peers.
func LoggedIn(r *http.Request) {
	c, _ := r.Context().Value(connKey{}).(net.Conn)
	peercred.LoggedIn(c)
}

// ActorOf describes the sender of a request for the change log.
func ActorOf(r *http.Request) changelog.Actor {
	a := changelog.Actor{User: IdentityOf(r).User, Origin: "MQSC", PID: PIDOf(r)}
	if Audited(r) {
		a.Origin, a.Address = "REST", r.RemoteAddr
	}
	if r.Header.Get("ibm-mq-rest-csrf-token") == "console" {
		a.Origin = "console"
	}
	return a
}

// Audited reports whether a request came through the HTTP port rather than from a local program.
func Audited(r *http.Request) bool { return IdentityOf(r).Origin == "http" }

// AuditEntry begins a log entry about what a user did.
func AuditEntry(log *zerolog.Logger, r *http.Request, user string) *zerolog.Event {
	return log.Info().Str(obs.FieldAMQ, "AMQ8997I").Str("user", user).Str("address", r.RemoteAddr)
}

// LogAdminRequest records a change that is not an MQSC command.
func LogAdminRequest(log *zerolog.Logger, r *http.Request) {
	reads := r.Method == http.MethodGet || r.Pattern == "POST /qmgrd/consequences"
	if user := IdentityOf(r).User; Audited(r) && !reads && !strings.HasSuffix(r.Pattern, "/mqsc") {
		AuditEntry(log, r, user).Msgf("user %q at %s requested %s %.300s", user, r.RemoteAddr, r.Method, r.URL.RequestURI())
	}
}
