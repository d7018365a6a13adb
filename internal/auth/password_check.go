package auth

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"golang.org/x/crypto/argon2"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// maxKnown limits the cache of passwords that were right.
const maxKnown = 4096

// ErrNotChecked means that a login ended while it waited for its turn to compute a hash. It is also an ErrUnavailable.
var ErrNotChecked error = notChecked{}

type notChecked struct{}

func (notChecked) Error() string { return "the password was not checked" }
func (notChecked) Unwrap() error { return ErrUnavailable }

// checker limits the hashes in progress, and caches the passwords that were right.
type checker struct {
	turns chan struct{}
	key   [32]byte // makes the cache worthless outside this process

	mu    invariants.Mutex
	known map[[32]byte]struct{}
}

func newChecker() *checker {
	c := &checker{turns: make(chan struct{}, maxHashing), known: map[[32]byte]struct{}{}}
	if _, err := rand.Read(c.key[:]); err != nil {
		panic(err) // documented never to fail
	}
	return c
}

// nobody is hashed for unknown users, so that the time tells nothing.
var nobody = sync.OnceValue(func() string {
	h, err := newHash("nobody has this password")
	if err != nil {
		panic(err)
	}
	return h
})

// Check reports whether a password is the user's. It takes the same time for a wrong password and an unknown user.
// If it has to wait for other checks, it does so through Await, and fails with ErrNotChecked once ctx ends.
func (u *Users) Check(ctx context.Context, name, password string) (bool, error) {
	if len(password) > MaxPassword {
		password = password[:MaxPassword]
		name = "" // no user has such a password
	}
	c, user, hash := u.checker, u.byName[name], nobody()
	if user != nil {
		hash = user.hash
	}
	code := c.code(hash, password)
	if c.knows(code) {
		return true, nil
	}
	if err := c.takeTurn(ctx); err != nil {
		return false, fmt.Errorf("%w, because the wait for other logins ended: %w", ErrNotChecked, err)
	}
	defer c.endTurn()
	if c.knows(code) { // an earlier login has proved it meanwhile
		return true, nil
	}
	right := matchesHash(name, hash, password) && user != nil
	if right {
		c.learn(code)
	}
	return right, nil
}

func (c *checker) takeTurn(ctx context.Context) error {
	select {
	case c.turns <- struct{}{}:
		return nil
	default:
	}
	taken := false
	Await(ctx, func() {
		select {
		case c.turns <- struct{}{}:
			taken = true
		case <-ctx.Done():
		}
	})
	switch err := context.Cause(ctx); {
	case taken && err != nil:
		c.endTurn()
		return err
	case taken, err != nil:
		return err
	}
	return errors.New("too many requests are waiting")
}

func (c *checker) endTurn() { <-c.turns }

func (c *checker) knows(code [32]byte) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, known := c.known[code]
	return known
}

func (c *checker) learn(code [32]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.known) >= maxKnown {
		clear(c.known)
	}
	c.known[code] = struct{}{}
}

// code is a password's key in the cache. It covers the hash, so a new password outdates it.
func (c *checker) code(hash, password string) (code [32]byte) {
	h := hmac.New(sha256.New, c.key[:])
	fmt.Fprintf(h, "%d:%s:%s", len(hash), hash, password)
	h.Sum(code[:0])
	return code
}

func matchesHash(user, hash, password string) bool {
	c, sum, err := parseHash(hash)
	if err != nil {
		return false
	}
	if observe := hashObserver.Load(); observe != nil {
		(*observe)(Hashing{user, c.memory, c.time})
	}
	got := argon2.IDKey([]byte(password), c.salt, c.time, c.memory, c.threads, uint32(len(sum)))
	return subtle.ConstantTimeCompare(got, sum) == 1
}

// Hashing describes a hash that a check is about to compute.
type Hashing struct {
	User         string
	Memory, Time uint32
}

var hashObserver atomic.Pointer[func(Hashing)]

// ObserveHashes lets a test count and delay the hashes of all checks in this process, until it calls stop.
func ObserveHashes(observe func(Hashing)) (stop func()) {
	hashObserver.Store(&observe)
	return func() { hashObserver.Store(nil) }
}
