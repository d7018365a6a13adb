package websocket

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// anyOrigin admits every web page.
const anyOrigin = "*"

// Origins are those of the web pages that may connect, in the form that browsers send.
type Origins []string

// originSyntax matches the scheme, the host and the port. It allows the slash that a browser's address bar adds.
var originSyntax = regexp.MustCompile(`^([A-Za-z][A-Za-z0-9+.-]*)://([A-Za-z0-9_.-]+|\[[0-9A-Fa-f:.]+\])(?::([0-9]+))?/?$`)

var defaultPorts = map[string]uint64{"http": 80, "https": 443}

// ParseOrigins reads a list whose items are separated by commas or blanks.
func ParseOrigins(list string) (origins Origins, err error) {
	for item := range strings.FieldsSeq(strings.ReplaceAll(list, ",", " ")) {
		origin, ok := canonical(item)
		switch {
		case ok:
			origins = append(origins, origin)
		case item == anyOrigin:
			origins = append(origins, anyOrigin)
		case strings.Contains(item, "@"): // the error does not repeat a password
			return nil, errors.New("an origin has no user name or password")
		default:
			return nil, fmt.Errorf("%.200q is not an origin: use SCHEME://HOST or SCHEME://HOST:PORT in ASCII, "+
				"without a path or a wildcard, such as https://app.example.com", item)
		}
	}
	return origins, nil
}

// canonical returns an origin in lower case, and without its default port.
func canonical(text string) (origin string, ok bool) {
	parts := originSyntax.FindStringSubmatch(text)
	if parts == nil {
		return "", false
	}
	scheme := strings.ToLower(parts[1])
	origin = scheme + "://" + strings.ToLower(parts[2])
	if parts[3] == "" {
		return origin, true
	}
	port, err := strconv.ParseUint(parts[3], 10, 16)
	if port != defaultPorts[scheme] {
		origin += ":" + strconv.FormatUint(port, 10)
	}
	return origin, err == nil && port != 0
}

// Admit reports whether a client may connect. origin is blank if it has sent none; a browser always sends one.
// An empty list admits no client. The channel's own address is not implied, because a page can obtain that origin by DNS rebinding.
func (o Origins) Admit(origin string) bool {
	if origin == "" {
		return len(o) > 0
	}
	origin, ok := canonical(origin)
	return ok && slices.Contains(o, origin) || slices.Contains(o, anyOrigin)
}
