// Package clientenv finds the queue manager of a client program from MQSERVER or a channel definition table.
package clientenv

import (
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

// Where -c connects: the variables of the environment that the vendor's clients know, in their order.
const (
	// serverVariable is CHANNEL/TCP/host(port), or more of them with commas between. It wins over the others, and is without TLS.
	serverVariable = "MQSERVER"
	serverPort     = "1414"
	// tableVariable is the file URL of a channel definition table in JSON, tableDir and tableFile are its directory and name.
	tableVariable = "MQCCDTURL"
	tableDir      = "MQCHLLIB"
	tableFile     = "MQCHLTAB"
	// KeysVariable is the key repository for definitions with TLS, keysPassword its password.
	KeysVariable = "MQSSLKEYR"
	keysPassword = "MQKEYRPWD"
)

// Places reads the variables; the connections are tried in turn.
func Places(env func(string) string) ([]mq.Options, error) {
	if v := env(serverVariable); strings.TrimSpace(v) != "" {
		s, err := parseServer(v)
		var out []mq.Options
		for _, a := range s.addrs {
			out = append(out, mq.Options{Addr: a, Channel: s.channel})
		}
		return out, err
	}
	variable, name := tableVariable, env(tableVariable)
	if name == "" && env(tableFile) != "" {
		variable, name = tableFile, env(tableFile)
		if dir := env(tableDir); dir != "" {
			name = strings.TrimSuffix(dir, "/") + "/" + name
			if !strings.Contains(dir, ":") {
				name = filepath.Clean(name)
			}
		}
	}
	if name == "" {
		return nil, errors.New("-c requires " + serverVariable + "='CHANNEL/TCP/host(port)' or a client channel definition table " +
			"in JSON at " + tableVariable + "='file:///…': neither is set")
	}
	t, err := mq.ReadCCDT(name)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", variable, err)
	}
	o := mq.Options{CCDT: t}
	if keys := env(KeysVariable); keys != "" {
		if o.TLS, err = mq.KeyRepository(keys, env(keysPassword)); err != nil {
			return nil, fmt.Errorf("%s: %w", KeysVariable, err)
		}
	}
	return []mq.Options{o}, nil
}

// server is what MQSERVER names.
type server struct {
	channel string
	addrs   []string
}

// parseServer reads MQSERVER.
func parseServer(v string) (server, error) {
	bad := func(why string) (server, error) {
		return server{}, fmt.Errorf("%s=%s: %s; use the form CHANNEL/TCP/host(port)", serverVariable, v, why)
	}
	p := strings.SplitN(strings.TrimSpace(v), "/", 3)
	switch {
	case len(p) != 3 || p[0] == "" || p[2] == "":
		return bad("a part is missing")
	case !strings.EqualFold(p[1], "TCP"):
		return bad(p[1] + " is not a supported transport")
	case len(p[0]) > mqi.MQ_CHANNEL_NAME_LENGTH:
		return bad("the channel name is too long")
	}
	addrs, err := Addresses(p[2])
	if err != nil {
		return bad(err.Error())
	}
	return server{p[0], addrs}, nil
}

// Addresses converts a CONNAME, a list of host(port), to network addresses.
func Addresses(connName string) (addrs []string, err error) {
	for _, c := range strings.Split(connName, ",") {
		host, port, has := strings.Cut(strings.TrimSpace(c), "(")
		if !has {
			port = serverPort + ")"
		}
		port, closed := strings.CutSuffix(port, ")")
		host = strings.TrimSuffix(strings.TrimPrefix(host, "["), "]") // of an IPv6 address
		if host == "" || strings.ContainsAny(host, "[]") || !closed || port == "" {
			return nil, errors.New(c + " is not a valid host(port)")
		}
		addrs = append(addrs, net.JoinHostPort(host, strings.TrimSpace(port)))
	}
	return addrs, nil
}
