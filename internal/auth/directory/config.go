package directory

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/go-ldap/ldap/v3"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/hostport"
	"github.com/qmgrd/qmgrd/internal/base/lazy"
)

// Config is an AUTHINFO object of type IDPWLDAP.
type Config struct {
	servers              []string // host:port
	security             string   // SECCOMM
	bindDN, bindPassword string

	userBase, userClass, userField, shortField     string
	groupBase, groupClass, groupField, memberField string
	method                                         string // AUTHORMD
	nested                                         bool
}

var (
	attributeName = lazy.Regexp(`^[A-Za-z0-9][A-Za-z0-9._;-]*$`)
	serverAddress = lazy.Regexp(`^\[?([\w.:-]+)\]?\s*(?:\(\s*(\d+)\s*\))?$`)
)

// ParseConfig reads and checks the attributes of an AUTHINFO object.
func ParseConfig(attribute func(keyword string) string) (*Config, error) {
	get := func(keyword string) string { return strings.TrimSpace(attribute(keyword)) }
	c := &Config{security: get("SECCOMM"), bindDN: get("LDAPUSER"), method: get("AUTHORMD"), nested: get("NESTGRP") == "YES",
		userBase: get("BASEDNU"), userClass: cmp.Or(get("CLASSUSR"), "inetOrgPerson"),
		userField: cmp.Or(get("USRFIELD"), get("SHORTUSR")), shortField: get("SHORTUSR"),
		groupBase: get("BASEDNG"), groupClass: cmp.Or(get("CLASSGRP"), "groupOfNames"),
		groupField: get("GRPFIELD"), memberField: get("FINDGRP")}
	for _, keyword := range []string{"SHORTUSR", "USRFIELD", "GRPFIELD", "FINDGRP"} {
		if v := get(keyword); v != "" && !attributeName().MatchString(v) {
			return nil, fmt.Errorf("%s(%s) is not the name of an LDAP attribute", keyword, v)
		}
	}
	for _, keyword := range []string{"BASEDNU", "BASEDNG"} {
		if _, err := ldap.ParseDN(get(keyword)); err != nil {
			return nil, fmt.Errorf("%s(%s) is not a distinguished name", keyword, get(keyword))
		}
	}
	switch {
	case c.shortField == "":
		return nil, errors.New("SHORTUSR is required")
	case c.method != "OS" && c.memberField == "":
		return nil, fmt.Errorf("AUTHORMD(%s) needs FINDGRP", c.method)
	}
	var err error
	if c.bindPassword, err = auth.RecoverSecret(get("LDAPPWD")); c.bindDN != "" && c.bindPassword == "" {
		return nil, fmt.Errorf("LDAPPWD %w; run ALTER AUTHINFO('%s') AUTHTYPE(IDPWLDAP) LDAPPWD('...')",
			cmp.Or(err, errors.New("is required with LDAPUSER")), get("AUTHINFO"))
	}
	return c, c.parseServers(get("CONNAME"))
}

func (c *Config) parseServers(conname string) error {
	defaultPort := "636"
	if c.security == "NO" {
		defaultPort = "389"
	}
	for item := range strings.SplitSeq(conname, ",") {
		m := serverAddress().FindStringSubmatch(strings.TrimSpace(item))
		if m == nil || strings.Contains(m[1], ":") && net.ParseIP(m[1]) == nil {
			return fmt.Errorf("CONNAME(%s) is not a list of host(port)", conname)
		}
		port := cmp.Or(m[2], defaultPort)
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return fmt.Errorf("CONNAME(%s): port %s is out of range", conname, port)
		}
		c.servers = append(c.servers, net.JoinHostPort(m[1], port))
	}
	return nil
}

// SendsPlaintext reports whether passwords travel to another machine without TLS.
func (c *Config) SendsPlaintext() bool {
	for _, address := range c.servers {
		if host, _, _ := net.SplitHostPort(address); c.security == "NO" && !hostport.IsLoopback(host) {
			return true
		}
	}
	return false
}
