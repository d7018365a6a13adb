package node

import (
	"context"
	"net"
	"net/url"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/paths/resolve"
)

// route is one way to reach a node.
type route struct {
	endpoint string
	proxied  bool // through HTTPS_PROXY
}

// routesTo returns a direct route to each endpoint. An external cluster may lie behind the host's proxy, so it is tried both ways.
func (c Config) routesTo(endpoints []string) (routes []route) {
	for _, endpoint := range endpoints {
		routes = append(routes, route{endpoint: endpoint})
		if u, err := url.Parse(endpoint); err == nil && c.External() && resolve.Proxy(u.Host) != nil {
			routes = append(routes, route{endpoint: endpoint, proxied: true})
		}
	}
	return routes
}

func (c Config) dialDirectly(ctx context.Context, address string) (net.Conn, error) {
	if strings.HasSuffix(address, socketFile) {
		return paths.DialUnix(ctx, c.Path(socketFile))
	}
	return resolve.Dial(ctx, address, requestLimit)
}

// resolveNodes looks up the nodes' names, so that a slow name server does not make a running node seem absent.
func (c Config) resolveNodes(ctx context.Context) {
	addresses := append(c.peers(), c.Advertise)
	for _, endpoint := range c.Endpoints {
		if u, err := url.Parse(endpoint); err == nil && resolve.Proxy(u.Host) == nil { // otherwise only the proxy may know the name
			addresses = append(addresses, u.Host)
		}
	}
	resolve.Prepare(ctx, addresses...)
}
