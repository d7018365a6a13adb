package clients

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/paths/resolve"
)

// maxConfirming limits the names of one address that are looked up at once.
const maxConfirming = 16

// HostNames returns the names of an address that lead back to it. An error means that there may be more; having none is no error.
func HostNames(ctx context.Context, ip string) ([]string, error) {
	reverse, cancel := context.WithTimeout(ctx, resolve.QueryLimit)
	defer cancel()
	names, err := net.DefaultResolver.LookupAddr(reverse, ip)
	if names == nil && !resolve.NotFound(err) { // an error beside a list only says that malformed names were left out
		return nil, err
	}
	return confirmNames(ctx, names, auth.ParseIP(ip))
}

func confirmNames(ctx context.Context, names []string, ip netip.Addr) (confirmed []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, resolve.QueryLimit)
	defer cancel()
	found, failures := make([]bool, len(names)), make([]error, len(names))
	var lookups errgroup.Group
	lookups.SetLimit(maxConfirming)
	for i, name := range names {
		lookups.Go(func() error {
			found[i], failures[i] = leadsTo(ctx, name, ip)
			return failures[i]
		})
	}
	unconfirmed := &auth.UnconfirmedHosts{Err: lookups.Wait()}
	for i, name := range names {
		if found[i] {
			confirmed = append(confirmed, name)
		} else if failures[i] != nil {
			unconfirmed.Names, err = append(unconfirmed.Names, name), unconfirmed
		}
	}
	return confirmed, err
}

// leadsTo asks only for the address's own family, because an answer for the other would hide a failure.
func leadsTo(ctx context.Context, name string, ip netip.Addr) (bool, error) {
	family := "ip6"
	if ip.Is4() {
		family = "ip4"
	}
	addresses, err := net.DefaultResolver.LookupNetIP(ctx, family, name)
	if _, onlyOtherFamily := errors.AsType[*net.AddrError](err); onlyOtherFamily || resolve.NotFound(err) {
		return false, nil
	}
	return slices.ContainsFunc(addresses, func(a netip.Addr) bool { return a.Unmap().WithZone("") == ip }), err
}
