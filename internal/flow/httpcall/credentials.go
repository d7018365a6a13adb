package httpcall

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"unicode"

	"github.com/qmgrd/qmgrd/internal/base/hostport"
	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

// MaxCredentials is the size of the largest file that CREDS can name.
const MaxCredentials = 32 << 10

// minSecret is the length from which a word of a credential is hidden in an error response.
const minSecret = 6

// maxWord is the length up to which a run of letters in a credential may be an ordinary word.
const maxWord = 20

var (
	quoted           = lazy.Regexp(`^["'‘“„].*["'’”“]$`)
	lettersAndDigits = lazy.Regexp(`[A-Za-z0-9]+`)
	wordLike         = lazy.Regexp(`^(?:(?:[A-Z]?[a-z]{3,})+|[A-Z]+)$`)
)

// CheckCredentials reports whether the file of CREDS could be used now.
func (c *Client) CheckCredentials() error {
	_, err := c.credentialsFor(c.node.Places.Home())
	return err
}

// credentialsFor reads the headers of CREDS. Only the server of the node's own URL gets them, and never in the clear over a network.
func (c *Client) credentialsFor(u *url.URL) (http.Header, error) {
	safe := u.Scheme == "https" || hostport.IsLoopback(u.Hostname())
	if c.node.Credentials == "" || c.env.Transport != nil || !c.node.Places.IsHome(u) || !safe {
		return nil, nil
	}
	file, err := c.env.ReadCredentials(c.node.Credentials)
	var header http.Header
	if err == nil {
		header, err = parseCredentials(file)
	}
	if err != nil {
		return nil, fmt.Errorf("CREDS(%s): %w", c.node.Credentials, err)
	}
	return header, nil
}

// parseCredentials reads lines of the form "Name: value". Its errors quote nothing of the file.
func parseCredentials(file []byte) (http.Header, error) {
	if len(file) > MaxCredentials {
		return nil, fmt.Errorf("the file is longer than %d bytes", MaxCredentials)
	}
	header := http.Header{}
	for i, line := range strings.Split(textfile.Normalize(file), "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		name, value, _ := strings.Cut(line, ":")
		if value = strings.TrimSpace(value); value == "" || addHeader(header, name, value) != nil {
			return nil, fmt.Errorf("line %d is not of the form Name: value", i+1)
		}
		if problem := checkCredential(value); problem != "" {
			return nil, fmt.Errorf("the value in line %d %s", i+1, problem)
		}
		if isReserved(name) {
			return nil, fmt.Errorf("line %d has a header that belongs to the connection", i+1)
		}
	}
	if len(header) == 0 {
		return nil, errors.New("the file has no header line")
	}
	return header, nil
}

// checkCredential describes what a value has that its writer probably did not mean to send, or returns "".
func checkCredential(value string) (problem string) {
	switch {
	case strings.Contains(value, " #"), strings.Contains(value, "\t#"):
		return `contains " #"; put a comment on a line of its own`
	case quoted().MatchString(value):
		return "is in quotes; remove them"
	case strings.ContainsFunc(value, func(r rune) bool { return r != '\t' && !unicode.IsPrint(r) }):
		return "has an invisible character; type or copy it again"
	}
	return ""
}

// hideCredentials removes the headers that repeat credentials. A refusal often quotes what it refuses, so there the secrets are also
// overwritten, and so are their runs of letters and digits, which escapes leave alone, unless those look like words. That is a precaution,
// and no guarantee. A successful response is data, and stays as it is.
func (r *Response) hideCredentials(credentials http.Header) {
	for name, values := range credentials {
		if strings.EqualFold(name, "Accept") || strings.EqualFold(name, "Content-Type") { // a media type is no secret
			continue
		}
		r.Header.Del(name)
		if r.Succeeded() {
			continue
		}
		for _, value := range values {
			secret := value[strings.LastIndexAny(value, " \t")+1:] // without a scheme such as Bearer
			r.hide(secret)
			for _, run := range lettersAndDigits().FindAllString(secret, -1) {
				if len(run) > maxWord || !wordLike().MatchString(run) {
					r.hide(run)
				}
			}
		}
	}
}

func (r *Response) hide(secret string) {
	if len(secret) < minSecret {
		return
	}
	mask := strings.Repeat("*", len(secret))
	r.Line = strings.ReplaceAll(r.Line, secret, mask)
	for _, values := range r.Header {
		for i := range values {
			values[i] = strings.ReplaceAll(values[i], secret, mask)
		}
	}
	for rest := r.Body; ; {
		at := bytes.Index(rest, []byte(secret))
		if at < 0 {
			return
		}
		rest = rest[at+copy(rest[at:], mask):]
	}
}
