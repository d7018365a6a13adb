package token

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

const (
	keyLifetime      = 15 * time.Minute
	fetchInterval    = 10 * time.Second // the least time between fetches
	fetchTimeout     = 5 * time.Second  // for the connection, and again for the reply
	maxSkippedLogged = 10
	maxKeySet        = 1 << 20
)

// keySource holds the keys of one issuer.
type keySource struct {
	Issuer
	opt      Options
	fetching chan struct{} // full during a fetch
	current  atomic.Pointer[keySet]
}

type keySet struct {
	keys           []jose.JSONWebKey
	fetched, tried time.Time
	err            error // of the last fetch
}

// find returns all keys for a token that names none.
func (s *keySet) find(id string) []jose.JSONWebKey {
	if id == "" {
		return s.keys
	}
	return (&jose.JSONWebKeySet{Keys: s.keys}).Key(id)
}

func (s *keySource) keysFor(ctx context.Context, id string) ([]jose.JSONWebKey, error) {
	set := s.current.Load()
	retrying := set.err != nil && len(s.fetching) > 0 // during an outage, only one login at a time waits
	if keys := set.find(id); len(keys) > 0 && (retrying || s.opt.Clock.Now().Sub(set.fetched) < keyLifetime) {
		return keys, nil
	}
	select {
	case s.fetching <- struct{}{}:
		defer func() { <-s.fetching }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	set = s.renew(context.WithoutCancel(ctx)) // other logins depend on the result
	switch keys := set.find(id); {
	case len(keys) > 0:
		return keys, nil
	case set.err != nil:
		return nil, set.err
	}
	return nil, fmt.Errorf("issuer %s has no key %.64q", s.Name, id)
}

// outage is an auth.ErrUnavailable with its own text.
type outage struct{ error }

func (outage) Is(target error) bool { return target == auth.ErrUnavailable }

// renew fetches the keys unless that was tried a moment ago. A failure keeps the old keys.
func (s *keySource) renew(ctx context.Context) *keySet {
	old, now := s.current.Load(), s.opt.Clock.Now()
	if now.Sub(old.tried) < fetchInterval {
		return old
	}
	keys, err := s.fetch(ctx)
	next := &keySet{keys: keys, fetched: now, tried: s.opt.Clock.Now()} // the logins that have waited share a slow failure
	if err != nil {
		next.keys, next.fetched = old.keys, old.fetched
		next.err = outage{fmt.Errorf("the keys of issuer %s cannot be fetched: %w", s.Name, err)}
		s.opt.Log.Warn().Msg(next.err.Error())
	}
	s.current.Store(next)
	return next
}

func (s *keySource) fetch(ctx context.Context) ([]jose.JSONWebKey, error) {
	data, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	keys, skipped, err := parseKeys(data)
	for _, why := range skipped[:min(len(skipped), maxSkippedLogged)] {
		s.opt.Log.Warn().Msgf("issuer %s: %v", s.Name, why)
	}
	return keys, err
}

// CheckKeyFile says why a file: endpoint has no usable keys. It calls no other endpoint.
func (i Issuer) CheckKeyFile() error {
	if u, err := url.Parse(i.Endpoint); err != nil || u.Scheme != "file" {
		return nil
	}
	keys, err := (&keySource{Issuer: i, opt: Options{Log: new(zerolog.Nop())}}).fetch(context.Background())
	if err == nil && len(keys) == 0 {
		return errors.New("the key set has no public signature key")
	}
	return err
}

// parseKeys returns the public signature keys of a key set. RFC 7517 requires skipping the keys that are not understood.
func parseKeys(data []byte) (keys []jose.JSONWebKey, skipped []error, err error) {
	if len(data) > maxKeySet {
		return nil, nil, errors.New("the key set is larger than 1 MiB")
	}
	var set struct{ Keys []json.RawMessage }
	if data, err = textfile.Decode(data); err == nil {
		err = json.Unmarshal(data, &set)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("the key set is not valid JSON: %w", err)
	}
	if set.Keys == nil {
		return nil, nil, errors.New(`the key set has no "keys" member`)
	}
	for i, raw := range set.Keys {
		switch key, err := parseKey(raw); {
		case err != nil:
			skipped = append(skipped, fmt.Errorf("key %d of the key set is skipped: %.200v", i+1, err))
		case key.Use == "" || key.Use == "sig":
			keys = append(keys, key)
		}
	}
	return keys, skipped, nil
}

// parseKey ignores the members about certificates: the key's numbers are what is trusted.
func parseKey(raw json.RawMessage) (key jose.JSONWebKey, err error) {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(raw, &members); err != nil {
		return key, err
	}
	maps.DeleteFunc(members, func(name string, _ json.RawMessage) bool { return strings.HasPrefix(name, "x5") })
	if raw, err = json.Marshal(members); err == nil {
		err = key.UnmarshalJSON(raw)
	}
	if err == nil && !key.IsPublic() {
		err = errors.New("it is not a public key")
	}
	return key, err
}
