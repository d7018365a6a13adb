package client

import (
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// The environment variables of IBM's clients, in order of precedence.
const (
	// ServerVariable is CHANNEL/TCP/host(port), or more of them with commas between. It wins over the others, and is without TLS.
	ServerVariable = "MQSERVER"
	serverPort     = "1414"
	// TableVariable is the file URL of a channel definition table in JSON, tableDir and tableFile are its directory and name.
	TableVariable = "MQCCDTURL"
	tableDir      = "MQCHLLIB"
	tableFile     = "MQCHLTAB"
	// KeysVariable is the key repository for definitions with TLS, KeysPassword its password.
	KeysVariable = "MQSSLKEYR"
	KeysPassword = "MQKEYRPWD"
)

// TableName returns the channel definition table that the environment names, if any, and the variable that names it.
func TableName(env func(string) string) (variable, name string) {
	variable, name = TableVariable, env(TableVariable)
	if name == "" && env(tableFile) != "" {
		variable, name = tableFile, env(tableFile)
		if dir := env(tableDir); dir != "" {
			name = strings.TrimSuffix(dir, "/") + "/" + name
			if !strings.Contains(dir, ":") {
				name = filepath.Clean(name)
			}
		}
	}
	return variable, name
}

// Server is what MQSERVER names.
type Server struct {
	Channel string
	Addrs   []string
}

// ParseServer reads MQSERVER.
func ParseServer(v string) (Server, error) {
	bad := func(why string) (Server, error) {
		return Server{}, fmt.Errorf("%s=%s: %s; use the form CHANNEL/TCP/host(port)", ServerVariable, v, why)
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
	return Server{p[0], addrs}, nil
}

// Addresses converts a CONNAME, a list of host(port), to network addresses.
func Addresses(connName string) (addrs []string, err error) {
	for _, c := range strings.Split(strings.TrimSuffix(strings.TrimSpace(connName), ","), ",") {
		host, port, has := strings.Cut(strings.TrimSpace(c), "(")
		if !has {
			port = serverPort + ")"
		}
		port, closed := strings.CutSuffix(port, ")")
		host = strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(host), "["), "]") // of an IPv6 address
		if host == "" || strings.ContainsAny(host, "[]") || !closed || port == "" {
			return nil, errors.New(c + " is not a valid host(port)")
		}
		addrs = append(addrs, net.JoinHostPort(host, strings.TrimSpace(port)))
	}
	return addrs, nil
}
