package contexts

import (
	"context"
	"fmt"
	"os"

	"github.com/qmgrd/qmgrd/cmd/internal/interrupt"
	"github.com/qmgrd/qmgrd/cmd/internal/password"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// Client returns a client that has no password yet.
func (c *Context) Client() (*adminsock.Client, error) {
	config, err := c.verifyingConfig()
	if err != nil {
		return nil, fmt.Errorf("context %s: %v", c.Name, err)
	}
	return adminsock.NewHTTPS(adminsock.Server{Label: "@" + c.Name, URL: c.URL, QMgr: c.QMgr, TLS: config, Calls: interrupt.Calls()}), nil
}

// Prompts reports whether LogIn asks for a password.
func (c *Context) Prompts() bool { return c.User != "" && c.PasswordFile == "" }

// LogIn gives a client the context's user and password. It asks for a password only after the server has been verified.
func (c *Context) LogIn(ctx context.Context, client *adminsock.Client) (err error) {
	if c.Prompts() {
		_, err = client.Greet(ctx)
	}
	if err == nil && c.User != "" {
		client.User = c.User
		client.Password, err = c.Password()
	}
	return err
}

// prompting lets several contexts ask one after another.
var prompting invariants.Turn

// Password reads the password file, or asks at the controlling terminal. It leaves standard input to the command.
func (c *Context) Password() (string, error) {
	if c.PasswordFile != "" {
		secret, err := password.ReadFile(c.PasswordFile, nil)
		if err == nil && secret == "" {
			err = fmt.Errorf("--password-file %s: the first line is empty", c.PasswordFile)
		}
		if err != nil {
			return "", fmt.Errorf("context %s: %v", c.Name, err)
		}
		return secret, nil
	}
	prompting.Lock()
	defer prompting.Unlock()
	terminal, err := os.OpenFile("/dev/tty", os.O_RDWR, 0)
	if err != nil {
		return "", fmt.Errorf("context %s has no --password-file, and there is no terminal to ask for the password of %s", c.Name, c.User)
	}
	defer terminal.Close()
	secret, err := password.Read(terminal, terminal, fmt.Sprintf("Password of %s at @%s: ", c.User, c.Name))
	if err != nil {
		return "", fmt.Errorf("no password for user %s: %v", c.User, err)
	}
	return secret, nil
}
