// Package place decides where an HTTPREQ node may send a request: to the scheme, host and port of its URL, or to an entry of its ALLOW.
// It compares parsed values, and refuses every URL that a server might read differently.
package place

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// MaxURL is the length of the longest URL, after it has been encoded.
const MaxURL = 16 << 10

// Parse reads an absolute HTTP URL, and encodes the characters that a URL cannot have. Its errors do not repeat the text.
func Parse(text string) (*url.URL, error) {
	if strings.ContainsFunc(text, unicode.IsControl) {
		return nil, errors.New("the URL has a control character")
	}
	if strings.Contains(text, "#") {
		return nil, errors.New("the URL has a fragment (#)")
	}
	if text = encodeStrays(text); len(text) > MaxURL {
		return nil, fmt.Errorf("the URL is longer than %d bytes", MaxURL)
	}
	u, err := url.Parse(text)
	switch {
	case err != nil, u.Scheme != "http" && u.Scheme != "https", u.Hostname() == "":
		return nil, errors.New("the URL is not of the form https://host:port/path")
	case u.User != nil:
		return nil, errors.New("the URL has user information; use CREDS")
	case strings.ContainsFunc(u.Hostname(), isNotInHost):
		return nil, errors.New("the URL's host is not a name in ASCII or an IP address")
	case strings.ContainsFunc(u.Path, unicode.IsControl):
		return nil, errors.New("the URL's path has an encoded control character")
	case hasDotSegment(u.Path):
		return nil, errors.New(`the path of the URL has the segment "." or ".."`)
	}
	if port, err := strconv.Atoi(portOf(u)); err != nil || port < 1 || port > 65535 {
		return nil, errors.New("the URL's port is not from 1 to 65535")
	}
	return u, nil
}

func isNotInHost(r rune) bool {
	return r > unicode.MaxASCII || !unicode.IsLetter(r) && !strings.ContainsRune("0123456789-_.:", r)
}

func encodeStrays(text string) string {
	var out strings.Builder
	for _, b := range []byte(text) {
		if b > unicode.MaxASCII || strings.IndexByte(" \"<>\\^`{|}", b) >= 0 {
			fmt.Fprintf(&out, "%%%02X", b)
		} else {
			out.WriteByte(b)
		}
	}
	return out.String()
}

// hasDotSegment checks a decoded path. Some servers also take a backslash for a slash, and drop what follows a semicolon.
func hasDotSegment(path string) bool {
	for segment := range strings.FieldsFuncSeq(path, func(r rune) bool { return r == '/' || r == '\\' }) {
		if name, _, _ := strings.Cut(segment, ";"); name == "." || name == ".." {
			return true
		}
	}
	return false
}

func portOf(u *url.URL) string {
	switch {
	case u.Port() != "":
		return strings.TrimLeft(u.Port(), "0")
	case u.Scheme == "https":
		return "443"
	}
	return "80"
}

// Address returns the host and port of a URL.
func Address(u *url.URL) string { return net.JoinHostPort(strings.ToLower(u.Hostname()), portOf(u)) }

// Shown returns a URL without its query, for logs and errors.
func Shown(u *url.URL) string { return u.Scheme + "://" + u.Host + u.EscapedPath() }

func sameServer(a, b *url.URL) bool { return a.Scheme == b.Scheme && Address(a) == Address(b) }

// segments returns the decoded segments of a path. An encoded slash stays inside its segment.
func segments(u *url.URL) []string {
	list := strings.Split(strings.TrimSuffix(u.EscapedPath(), "/"), "/")
	for i, segment := range list {
		list[i], _ = url.PathUnescape(segment) // EscapedPath is always valid
	}
	return list
}

// Rules are the places that one node names.
type Rules struct {
	template string
	home     *url.URL
	allowed  []*url.URL
}

// NewRules reads the URL and the ALLOW entries of a node.
func NewRules(template string, allow []string) (*Rules, error) {
	r := &Rules{template: template}
	var err error
	if r.home, err = r.Expand(func(string) string { return "x" }); err != nil {
		return nil, err
	}
	for _, entry := range allow {
		u, err := ParseAllowed(entry)
		if err != nil {
			return nil, err
		}
		r.allowed = append(r.allowed, u)
	}
	return r, nil
}

// ParseAllowed reads an entry of ALLOW.
func ParseAllowed(entry string) (*url.URL, error) {
	if strings.ContainsAny(entry, "*?{}") {
		return nil, errors.New("an entry has no wildcard, parameter or query; it allows every path below its own")
	}
	return Parse(entry)
}

// Expand returns the node's URL, with the value of each {name} as one encoded segment, or as a part of one.
func (r *Rules) Expand(value func(name string) string) (*url.URL, error) {
	var text strings.Builder
	for rest := r.template; ; {
		before, after, found := strings.Cut(rest, "{")
		if text.WriteString(before); strings.Contains(before, "}") {
			return nil, errors.New("the URL has a } without a {")
		}
		if !found {
			return Parse(text.String())
		}
		name, after, closed := strings.Cut(after, "}")
		switch {
		case !closed || name == "" || strings.ContainsAny(name, "{/?"):
			return nil, errors.New("the URL has a { that does not begin a parameter such as {city}")
		case strings.Count(text.String(), "/") < 3 || strings.Contains(text.String(), "?"):
			return nil, fmt.Errorf("the parameter {%s} is not in the URL's path; use ALLOW for other hosts, and QueryString for a query", name)
		case value(name) == "":
			return nil, fmt.Errorf("LocalEnvironment.Destination.HTTP.Parameters.%s is missing or empty; "+
				"a COMPUTE node that sets it needs a CMPMODE that includes the LocalEnvironment, such as LEMSG", name)
		}
		text.WriteString(Escape(value(name)))
		rest = after
	}
}

// Escape encodes all but letters, digits and -_.~ for a path or a query.
func Escape(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }

// Home returns the node's URL, with a stand-in for each parameter. The caller must not change it.
func (r *Rules) Home() *url.URL { return r.home }

// IsHome reports whether u has the scheme, host and port of the node's URL.
func (r *Rules) IsHome(u *url.URL) bool { return sameServer(u, r.home) }

// Check parses a final URL, and returns it if the node names its place.
func (r *Rules) Check(text string) (*url.URL, error) {
	u, err := Parse(text)
	if err != nil {
		return nil, err
	}
	if !r.names(u) {
		return nil, fmt.Errorf("%.200s is neither on the server of the node's URL nor in its ALLOW list", Shown(u))
	}
	return u, nil
}

func (r *Rules) names(u *url.URL) bool {
	return r.IsHome(u) || slices.ContainsFunc(r.allowed, func(entry *url.URL) bool { return IsBelow(u, entry) })
}

// IsBelow reports whether u is on the server of another URL, and its path begins with the segments of that one's.
func IsBelow(u, other *url.URL) bool {
	prefix, path := segments(other), segments(u)
	return sameServer(u, other) && len(path) >= len(prefix) && slices.Equal(path[:len(prefix)], prefix)
}

// NamesServer reports whether the node may call some path on the server of u.
func (r *Rules) NamesServer(u *url.URL) bool {
	return r.IsHome(u) || slices.ContainsFunc(r.allowed, func(entry *url.URL) bool { return sameServer(u, entry) })
}

// Covers reports whether r names every place that other does.
func (r *Rules) Covers(other *Rules) bool {
	server := &url.URL{Scheme: other.home.Scheme, Host: other.home.Host}
	return r.names(server) && !slices.ContainsFunc(other.allowed, func(entry *url.URL) bool { return !r.names(entry) })
}
