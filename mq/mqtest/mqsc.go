package mqtest

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
)

// MQSC runs a script and returns the report of runmqsc. If a command fails, the error contains the report too.
func (s *Server) MQSC(script string) (string, error) {
	client := adminsock.New(paths.Socket(s.server.Data, s.Name))
	defer client.Close()
	resp, err := client.Do(context.Background(), adminsock.Request{Method: http.MethodPost, Path: adminsock.MQSCPath(s.Name),
		ContentType: "text/plain", Body: strings.NewReader(script)})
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
