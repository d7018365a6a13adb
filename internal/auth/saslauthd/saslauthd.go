// Package saslauthd checks the passwords of operating system users with Cyrus SASL's saslauthd, so that the queue manager needs
// no privilege and never reads the shadow file.
package saslauthd

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
)

const (
	// service is the PAM service that IBM MQ uses.
	service = "ibmmq"
	// maxField is the longest string that saslauthd reads, and the longest reply that is accepted.
	maxField = 256
	// maxRunning is below saslauthd's five workers, so that the time of a check is not spent in its queue.
	maxRunning = 4
	// maxPending limits the checks that run or wait, because each occupies a connection or an HTTP request.
	maxPending = 256
	// timeout limits the wait for a turn, and then that for the reply. PAM takes two or three seconds to refuse a password.
	timeout = 6 * time.Second
)

// Client implements auth.PasswordService. It caches nothing, so a locked account is refused at once.
type Client struct {
	socket string
	clock  clock.Clock
	dial   func(context.Context) (net.Conn, error)

	running chan struct{}
	pending atomic.Int32
	silent  atomic.Bool // the last check had no reply in time
}

// New returns a client of the Unix socket. It connects for each check.
func New(socket string, clk clock.Clock) *Client {
	dial := func(ctx context.Context) (net.Conn, error) { return new(net.Dialer).DialContext(ctx, "unix", socket) }
	return &Client{socket: socket, clock: clk, dial: dial, running: make(chan struct{}, maxRunning)}
}

// Check implements auth.PasswordService.
func (c *Client) Check(ctx context.Context, user, password string) error {
	if err := checkFields(user, password); err != nil {
		return err
	}
	reply, err := c.askInTurn(ctx, user, password)
	if err != nil {
		return outage{c.socket, err}
	}
	switch word, _, _ := strings.Cut(reply, " "); word {
	case "OK":
		return nil
	case "NO":
		return errors.New("saslauthd refuses the login: the password is wrong, or the account is unknown, locked or expired")
	}
	return outage{c.socket, errors.New("its reply begins with neither OK nor NO")} // not quoted: it could be an echo of the password
}

// checkFields refuses what saslauthd would misread. It ends a field at a NUL, and PAM may accept an empty password.
func checkFields(user, password string) error {
	switch {
	case strings.ContainsRune(user+password, 0):
		return errors.New("the user name or the password contains a NUL character")
	case user == "" || password == "":
		return errors.New("the user name or the password is empty")
	case max(len(user), len(password)) > maxField:
		return fmt.Errorf("the user name or the password is longer than %d bytes", maxField)
	}
	return nil
}

var errSilent = fmt.Errorf("it has not replied within %v", timeout)

// askInTurn lets only one check at a time wait for a service that has been silent.
func (c *Client) askInTurn(ctx context.Context, user, password string) (string, error) {
	pending := c.pending.Add(1)
	defer c.pending.Add(-1)
	switch {
	case pending > 1 && c.silent.Load():
		return "", errSilent
	case pending > maxPending:
		return "", fmt.Errorf("%d other logins are waiting for it", maxPending)
	}
	waited, err := c.takeTurn(ctx)
	if err != nil {
		return "", err
	}
	defer func() { <-c.running }()
	if waited && c.silent.Load() {
		return "", errSilent
	}
	// A caller that gives up must not free its turn while saslauthd still works for it.
	return c.ask(context.WithoutCancel(ctx), user, password)
}

func (c *Client) takeTurn(ctx context.Context) (waited bool, err error) {
	select {
	case c.running <- struct{}{}:
		return false, nil
	default:
	}
	ctx, cancel := c.limited(ctx)
	defer cancel()
	select {
	case c.running <- struct{}{}:
		return true, nil
	case <-ctx.Done():
		return true, fmt.Errorf("it is still busy with %d other logins", maxRunning)
	}
}

// limited returns a context that ends after timeout.
func (c *Client) limited(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancel(ctx)
	timer := c.clock.AfterFunc(timeout, cancel)
	return ctx, func() {
		timer.Stop()
		cancel()
	}
}

func (c *Client) ask(ctx context.Context, user, password string) (string, error) {
	ctx, cancel := c.limited(ctx)
	defer cancel()
	reply, err := c.exchange(ctx, encode(user, password, service, ""))
	timedOut := err != nil && ctx.Err() != nil
	c.silent.Store(timedOut)
	if timedOut {
		return "", errSilent
	}
	return reply, err
}

func (c *Client) exchange(ctx context.Context, request []byte) (string, error) {
	conn, err := c.dial(ctx)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	if _, err := conn.Write(request); err != nil {
		return "", err
	}
	return readField(conn)
}

// encode writes each field after its length.
func encode(fields ...string) (request []byte) {
	for _, field := range fields {
		request = append(binary.BigEndian.AppendUint16(request, uint16(len(field))), field...)
	}
	return request
}

func readField(r io.Reader) (string, error) {
	var length uint16
	if err := binary.Read(r, binary.BigEndian, &length); err != nil {
		return "", fmt.Errorf("it gave no reply: %w", err)
	}
	if length > maxField {
		return "", fmt.Errorf("its reply is longer than %d bytes", maxField)
	}
	field := make([]byte, length)
	if _, err := io.ReadFull(r, field); err != nil {
		return "", fmt.Errorf("its reply is incomplete: %w", err)
	}
	return string(field), nil
}

// outage is an auth.ErrUnavailable that names the service.
type outage struct {
	socket string
	cause  error
}

func (o outage) Error() string {
	return fmt.Sprintf("saslauthd at PasswordSocket=%s is unavailable: %v", o.socket, o.cause)
}

func (outage) Is(target error) bool { return target == auth.ErrUnavailable }
