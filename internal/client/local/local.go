// Package local reaches a queue manager on this machine through its Unix socket.
package local

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Addr and Channel fill the options of a connection that has neither.
const (
	Addr    = "local:0"
	Channel = "SYSTEM.LOCAL.SOCKET"
)

// maxRefusal is how much of a refusal's body is read.
const maxRefusal = 1024

// Upgrade asks the queue manager to switch a connection to the client protocol. pid is the program's process ID.
func Upgrade(conn net.Conn, pid int) (*http.Response, error) {
	const request = "POST /qmgrd/mqi HTTP/1.1\r\nHost: qmgrd\r\nibm-mq-rest-csrf-token: qmgrd\r\nConnection: Upgrade\r\nUpgrade: %s\r\n%s: %d\r\n\r\n"
	if _, err := fmt.Fprintf(conn, request, paths.MQIProtocol, paths.ProgramHeader, pid); err != nil {
		return nil, err
	}
	return http.ReadResponse(bufio.NewReader(conn), nil) // the server sends nothing more until the client speaks
}

// Find returns the socket of a queue manager, or of the default one if name is empty. Its error is an *mqi.Error.
func Find(getenv func(string) string, name string) (socket string, err error) {
	dirs := paths.SearchDirs(getenv)
	err = fmt.Errorf("no such queue manager in %s", strings.Join(dirs, " or "))
	for _, dir := range dirs {
		qm := name
		if qm == "" {
			qm, _ = paths.Default(dir) // an unreadable default is none
		}
		if paths.ValidName(qm) != nil {
			continue
		}
		if err := paths.CheckLink(dir, qm); err != nil {
			return "", mqi.Wrap("MQCONN", name, mqi.MQRC_Q_MGR_NOT_AVAILABLE, err)
		}
		switch _, cause := os.Lstat(paths.Dir(dir, qm)); {
		case cause == nil:
			return paths.Socket(dir, qm), nil
		case !errors.Is(cause, fs.ErrNotExist):
			err = cause
		}
	}
	return "", mqi.Wrap("MQCONN", name, mqi.MQRC_Q_MGR_NAME_ERROR, err)
}

// Dial connects to a socket and upgrades the connection. It also returns the queue manager's CCSID. Its error is an *mqi.Error.
func Dial(ctx context.Context, socket string, pid int) (net.Conn, int32, error) {
	rc := mqi.RC(mqi.MQRC_Q_MGR_NOT_AVAILABLE)
	conn, err := paths.DialSocket(ctx, socket)
	if err != nil {
		return nil, 0, mqi.Wrap("MQCONN", socket, rc, err)
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	resp, err := Upgrade(conn, pid)
	if err == nil {
		switch resp.StatusCode {
		case http.StatusSwitchingProtocols:
			ccsid, _ := strconv.ParseInt(resp.Header.Get(paths.CCSIDHeader), 10, 32)
			return conn, int32(ccsid), nil
		case http.StatusUnauthorized, http.StatusForbidden:
			rc = mqi.MQRC_NOT_AUTHORIZED
		}
		err = refusal(resp)
	}
	conn.Close()
	return nil, 0, mqi.Wrap("MQCONN", socket, rc, err)
}

// refusal returns the message of a REST error, or else quotes the response.
func refusal(resp *http.Response) error {
	body, _ := io.ReadAll(io.LimitReader(resp.Body, maxRefusal))
	var reply struct{ Error []struct{ Message string } }
	if json.Unmarshal(body, &reply) == nil && len(reply.Error) > 0 && reply.Error[0].Message != "" {
		return errors.New(reply.Error[0].Message)
	}
	return fmt.Errorf("%s: %s", resp.Status, bytes.TrimSpace(body))
}
