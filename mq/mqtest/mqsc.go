package mqtest

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/qmgrd/qmgrd/internal/paths"
)

// MQSC runs a script and returns the report of runmqsc. If a command fails, the error contains the report too.
func (s *Server) MQSC(script string) (string, error) {
	target := "http://qmgrd/ibmmq/rest/v2/admin/action/qmgr/" + url.PathEscape(s.Name) + "/mqsc"
	request, err := http.NewRequest(http.MethodPost, target, strings.NewReader(script))
	if err != nil {
		return "", err
	}
	request.Header.Set("Content-Type", "text/plain")
	request.Header.Set("ibm-mq-rest-csrf-token", "mqtest")
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return paths.DialUnix(ctx, paths.Socket(s.dataDir, s.Name))
	}}
	resp, err := transport.RoundTrip(request)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	report, err := io.ReadAll(resp.Body)
	if err == nil && (resp.Trailer.Get("Qmgrd-Mqsc-Failed") != "0" || resp.Trailer.Get("Qmgrd-Mqsc-Syntax-Errors") != "0") {
		err = fmt.Errorf("the MQSC script failed:\n%s", report)
	}
	return string(report), err
}
