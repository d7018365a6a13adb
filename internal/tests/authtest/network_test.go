package authtest

import (
	"crypto/tls"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth/token"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/paths/resolve/resolvetest"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func byName(address string, b resolvetest.Behavior) string {
	return strings.Replace(address, "127.0.0.1", resolvetest.NewHost(b), 1)
}

func verifyByName(t *testing.T, issuer *Issuer, b resolvetest.Behavior) error {
	v := token.New([]token.Issuer{{Name: issuer.Name, Endpoint: byName(issuer.Name, b), Audience: "orders"}}, nil,
		token.Options{Clock: clock.Real(), Log: new(zerolog.Nop()), TLS: func() (*tls.Config, error) { return issuer.CA.Client(), nil }})
	_, err := v.Verify(t.Context(), issuer.Sign(issuer.Key, nil))
	return err
}

func TestKeysAreFetchedDespiteASilentNameServer(t *testing.T) {
	testtier.Long(t)
	t.Setenv("NO_PROXY", "*")
	check(t, verifyByName(t, StartIssuer(t), resolvetest.FirstSilent))
}

func TestDirectoryIsReachedDespiteASilentNameServer(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	server := testnet.ConnName(byName(StartSlapd(t, "", "").Addr, resolvetest.FirstSilent))
	d := watchedDirectory(t, clock.NewFake(time.Now()), nil, map[string]string{"CONNAME": server})
	_, err := d.Login(t.Context(), "buyer", Password)
	check(t, err)
}

func TestKeysAreFetchedWithOrWithoutTheProxy(t *testing.T) {
	issuer := StartIssuer(t)
	t.Setenv("NO_PROXY", "other.example")
	t.Setenv("HTTPS_PROXY", resolvetest.StartProxy(t, ""))
	check(t, verifyByName(t, issuer, resolvetest.Answers))
	contains(t, fmt.Sprint(verifyByName(t, issuer, resolvetest.NoSuchName)), "no such host", "through the proxy")
	t.Setenv("HTTPS_PROXY", resolvetest.StartProxy(t, issuer.Addr))
	check(t, verifyByName(t, issuer, resolvetest.NoSuchName))
	t.Setenv("NO_PROXY", ".example")
	contains(t, fmt.Sprint(verifyByName(t, issuer, resolvetest.NoSuchName)), "no such host")
}
