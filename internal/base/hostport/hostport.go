// Package hostport reads an address in either of its two forms: MQ's host(port), and host:port.
package hostport

import (
	"net"
	"strings"
)

// Cut splits host(port). The host may be empty, or an IPv6 address with or without brackets. ok is false for any other form.
func Cut(text string) (host, port string, ok bool) {
	host, rest, _ := strings.Cut(strings.TrimSpace(text), "(")
	port, closed := strings.CutSuffix(rest, ")")
	host, port = strings.TrimSpace(host), strings.TrimSpace(port)
	if inner, opened := strings.CutPrefix(host, "["); opened && strings.HasSuffix(inner, "]") {
		host = strings.TrimSuffix(inner, "]")
	}
	if !closed || port == "" || strings.ContainsAny(host, "[]),") || strings.Count(host, ":") == 1 || strings.ContainsAny(port, "()[]:,") {
		return "", "", false
	}
	return host, port, true
}

// Normalize rewrites each host(port) of a comma-separated list as host:port. It leaves other text for the caller to check.
func Normalize(list string) string {
	items := strings.Split(list, ",")
	for i, item := range items {
		if host, port, ok := Cut(item); ok {
			items[i] = net.JoinHostPort(host, port)
		}
	}
	return strings.Join(items, ",")
}

// IsLoopback reports, without a DNS lookup, whether a host is this machine.
func IsLoopback(host string) bool {
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}
