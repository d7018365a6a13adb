package signin

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// recheckInterval is how often a long request is checked for changes that need no refresh, such as those in a directory.
const recheckInterval = time.Minute

// loginKey is the context key of the caller's access.Login.
type loginKey struct{}

// checkCertificate verifies the client certificate again, because its connection can outlive a revocation.
func (s *Service) checkCertificate(r *http.Request) error {
	if s.opt.CheckCertificate == nil {
		return nil
	}
	return s.opt.CheckCertificate(r.TLS)
}

// Revoked says why a request in progress has lost the identity that it started with. An outage of the directory does not end it.
func (s *Service) Revoked(r *http.Request) error {
	login, ok := r.Context().Value(loginKey{}).(access.Login)
	if !ok {
		return nil
	}
	if err := s.checkCertificate(r); err != nil {
		return err
	}
	if exchange.MechanismOf(r) == byCertificate {
		if err := s.opt.CheckLoginIssuer(r.TLS); err != nil {
			return err
		}
	}
	current, err := s.opt.Manager.Access().CurrentLogin(login)
	if errors.Is(err, auth.ErrUnavailable) {
		return nil
	} else if err != nil {
		return err
	}
	id, account := exchange.IdentityOf(r), s.opt.Manager.Access().Account(login.User)
	if !current.SameCredentials(login) || id.Admin != account.Admin || !slices.Equal(id.Groups, account.Groups) {
		return errors.New("the user's password, account state or groups have changed")
	}
	return nil
}

// untilRevoked runs a handler, and cancels it if its caller is revoked. refreshed predates the caller's authentication.
func (s *Service) untilRevoked(w http.ResponseWriter, r *http.Request, refreshed <-chan struct{}, next exchange.Handler) error {
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	watcher.Go(func() {
		if err := s.awaitRevocation(ctx, r, refreshed); err != nil {
			s.opt.Log.Warn().Str(obs.FieldAMQ, "AMQ5540E").Str("address", r.RemoteAddr).
				Msgf("an HTTP request of user %q was ended: %v", exchange.IdentityOf(r).User, err)
			cancel()
			exchange.EndBody(r)
		}
	})
	return next(w, r.WithContext(ctx))
}

func (s *Service) awaitRevocation(ctx context.Context, r *http.Request, refreshed <-chan struct{}) error {
	login, _ := r.Context().Value(loginKey{}).(access.Login)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-refreshed:
		case <-s.opt.Manager.Access().LoginChanged(login):
		case <-s.opt.Clock.After(recheckInterval):
		}
		refreshed = s.opt.Manager.Access().SecurityRefreshed()
		if lookup := s.opt.Manager.Access().LoginLookup(exchange.IdentityOf(r).User); lookup != nil {
			select { // wait here, where the end of the request can interrupt it
			case <-ctx.Done():
				return nil
			case <-lookup:
			case <-s.opt.Clock.After(auth.LookupWait):
			}
		}
		if err := s.Revoked(r); err != nil {
			return err
		}
	}
}
