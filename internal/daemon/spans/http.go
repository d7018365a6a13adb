package spans

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// newHTTPClient replaces the SDK's client, which follows any redirect with the secret headers, and takes any status 2xx for success.
func newHTTPClient(s *settings) *http.Client {
	return &http.Client{Timeout: s.timeout, Transport: collectorTransport{&http.Transport{Proxy: http.ProxyFromEnvironment,
		TLSClientConfig: &s.tls, TLSHandshakeTimeout: s.timeout, ForceAttemptHTTP2: true, IdleConnTimeout: 90 * time.Second}}}
}

// collectorTransport turns the responses that cannot be a collector's into errors.
type collectorTransport struct{ next http.RoundTripper }

func (t collectorTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := t.next.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	switch resp.StatusCode / 100 {
	case 2:
		err = checkNotWebPage(resp)
	case 3:
		err = checkRedirect(req.URL, resp)
	}
	if err != nil {
		resp.Body.Close()
		return nil, err
	}
	return resp, nil
}

// checkNotWebPage is more lenient than OTLP, which asks for protobuf: a collector that confirms in JSON or plain text has the spans.
func checkNotWebPage(resp *http.Response) error {
	body := bufio.NewReader(resp.Body)
	resp.Body = struct {
		io.Reader
		io.Closer
	}{body, resp.Body}
	start, err := body.Peek(512) // all that DetectContentType considers
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	declared, detected := strings.ToLower(resp.Header.Get("Content-Type")), http.DetectContentType(start)
	if len(start) > 0 && (strings.Contains(declared, "html") || strings.Contains(detected, "html")) {
		return errors.New("the reply is a web page, not a collector's; check the endpoint and the credentials")
	}
	return nil
}

// checkRedirect allows a redirect that repeats the POST at the same server, or at the same host with TLS.
func checkRedirect(from *url.URL, resp *http.Response) error {
	to, err := resp.Location()
	if err != nil {
		return fmt.Errorf("status %d has no valid Location", resp.StatusCode)
	}
	keepsBody := resp.StatusCode == http.StatusTemporaryRedirect || resp.StatusCode == http.StatusPermanentRedirect
	samePort := to.Scheme == from.Scheme && portOf(to) == portOf(from)
	addsTLS := from.Scheme == "http" && to.Scheme == "https"
	if keepsBody && strings.EqualFold(to.Hostname(), from.Hostname()) && (samePort || addsTLS) {
		return nil
	}
	return fmt.Errorf("the redirect (%d) to %s://%s is not followed; check the endpoint and the credentials",
		resp.StatusCode, to.Scheme, to.Host)
}

func portOf(u *url.URL) string {
	switch {
	case u.Port() != "":
		return u.Port()
	case u.Scheme == "https":
		return "443"
	}
	return "80"
}
