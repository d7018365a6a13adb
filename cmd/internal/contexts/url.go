package contexts

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/hostport"
)

// consolePaths may follow the address, because users copy it from a browser or from qmgrd status.
var consolePaths = []string{"", "/console", "/ibmmq/console"}

// parseURL returns https://host:port. It also takes host(port), and an address without the scheme.
func parseURL(text string) (string, error) {
	scheme, rest, hasScheme := strings.Cut(strings.TrimSpace(text), "://")
	if !hasScheme {
		scheme, rest = "https", scheme
	}
	if strings.Contains(rest, "@") { // the error must not repeat a password
		return "", errors.New("--url must not contain a user or a password; use --user and --password-file")
	}
	if !strings.EqualFold(scheme, "https") {
		return "", fmt.Errorf("--url %q: use https://, because credentials are never sent unencrypted", text)
	}
	rest, _, _ = strings.Cut(rest, "#") // a page of the console
	address, path, _ := strings.Cut(rest, "/")
	u, err := url.Parse("https://" + hostport.Normalize(address))
	if err != nil || u.Hostname() == "" || strings.ContainsAny(u.Host, "(),%") || strings.Contains(address, "?") ||
		strings.Contains(u.Hostname(), ":") != strings.HasPrefix(u.Host, "[") ||
		!slices.Contains(consolePaths, strings.TrimSuffix("/"+path, "/")) {
		return "", fmt.Errorf("--url %q: use https://HOST:PORT, with the address of the queue manager's HTTPS port", text)
	}
	if port, err := strconv.ParseUint(u.Port(), 10, 16); (u.Port() != "" || !hasScheme) && (err != nil || port == 0) {
		return "", fmt.Errorf("--url %q: the port must be between 1 and 65535, as in https://HOST:9443", text)
	}
	return "https://" + u.Host, nil
}
