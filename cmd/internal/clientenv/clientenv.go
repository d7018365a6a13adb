// Package clientenv finds the queue manager of a client program from MQSERVER or a channel definition table.
package clientenv

import (
	"errors"
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/client"
	"github.com/qmgrd/qmgrd/mq"
)

// Places reads the variables and mqclient.ini, as libmqm does; the connections are tried in turn.
func Places(env func(string) string) ([]mq.Options, error) {
	env, err := client.WithINI(env)
	if err != nil {
		return nil, err
	}
	if v := env(client.ServerVariable); strings.TrimSpace(v) != "" {
		s, err := client.ParseServer(v)
		var out []mq.Options
		for _, a := range s.Addrs {
			out = append(out, mq.Options{Addr: a, Channel: s.Channel})
		}
		return out, err
	}
	variable, name := client.TableName(env)
	if name == "" {
		return nil, errors.New("-c requires " + client.ServerVariable + "='CHANNEL/TCP/host(port)' or a client channel definition table " +
			"in JSON at " + client.TableVariable + "='file:///…': neither is set")
	}
	t, err := mq.ReadCCDT(name)
	if err != nil {
		return nil, TableError{fmt.Errorf("%s: %w", variable, err)}
	}
	o := mq.Options{CCDT: t}
	if keys := env(client.KeysVariable); keys != "" {
		if o.TLS, err = mq.KeyRepository(keys, env(client.KeysPassword)); err != nil {
			return nil, fmt.Errorf("%s: %w", client.KeysVariable, err)
		}
	}
	return []mq.Options{o}, nil
}

// TableError is a channel definition table that cannot be read.
type TableError struct{ error }

func (e TableError) Unwrap() error { return e.error }

// KeysVariable names the key repository for definitions with TLS.
const KeysVariable = client.KeysVariable

// Addresses converts a CONNAME, a list of host(port), to network addresses.
func Addresses(connName string) ([]string, error) { return client.Addresses(connName) }
