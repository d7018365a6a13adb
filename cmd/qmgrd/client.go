package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"github.com/qmgrd/qmgrd/internal/adminsock"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/paths"
)

// client speaks HTTP over a manager's local socket.
type client struct {
	qm     string
	socket *adminsock.Client
}

// connect finds a manager and makes a client of its socket; the first request tells whether somebody is there.
func connect(data, qm string) (*client, error) {
	if err := paths.ValidName(qm); err != nil {
		return nil, fmt.Errorf("%w: %v", qmdir.ErrBadName, err)
	}
	data = paths.Locate(data, qm)
	if _, err := os.Stat(filepath.Join(paths.Dir(data, qm), "qm.ini")); errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: %s in %s", qmdir.ErrNoSuch, qm, data)
	} else if err != nil && !errors.Is(err, fs.ErrPermission) {
		return nil, err
	}
	return &client{qm: qm, socket: adminsock.NewForAnyUser(paths.Socket(data, qm))}, nil
}

func notAllowed(qm string) error {
	return fmt.Errorf("%w: this user cannot open the socket of %s: run the command as root, as the queue manager's user or as a "+
		"member of its administrators' group (qm.ini), or let other users read the data directory", fs.ErrPermission, qm)
}

// restID is the identifier of the HTTP interface in front of a message, which is nothing to who typed a command.
var restID = regexp.MustCompile(`^MQWB\d+E: `)

type refusal = adminsock.Refusal

// do sends a request. A status that is not 2xx is a *refusal with exit code 10.
func (c *client) do(ctx context.Context, method, path string, q url.Values, body io.Reader) (*http.Response, error) {
	return c.send(ctx, adminsock.Request{Method: method, Path: (&url.URL{Path: path}).EscapedPath(), Query: q, Body: body})
}

func (c *client) send(ctx context.Context, r adminsock.Request) (*http.Response, error) {
	resp, err := c.socket.Do(ctx, r)
	if err != nil {
		return nil, c.unreachable(err)
	}
	if resp.StatusCode/100 == 2 {
		return resp, nil
	}
	defer resp.Body.Close()
	return nil, withCode(exitRefused, readRefusal(resp))
}

// unreachable says why nobody answered.
func (c *client) unreachable(err error) error {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ECONNREFUSED) {
		return fmt.Errorf("%w: %s; start it with qmgrd start %s", qmdir.ErrNotRunning, c.qm, c.qm)
	}
	if errors.Is(err, fs.ErrPermission) {
		return notAllowed(c.qm)
	}
	var u *url.Error
	if errors.As(err, &u) {
		err = u.Err
	}
	return fmt.Errorf("queue manager %s: %w", c.qm, err)
}

func readRefusal(resp *http.Response) error {
	err := adminsock.ReadRefusal(resp)
	if r, ok := errors.AsType[*refusal](err); ok {
		r.Message = restID.ReplaceAllString(r.Message, "")
	}
	return err
}

// mqscReply is one command's answer to runCommand.
type mqscReply struct {
	Response []struct {
		CC   int32    `json:"completionCode"`
		RC   int32    `json:"reasonCode"`
		Text []string `json:"text"`

		// Set instead of Text by runCommandJSON.
		Parameters json.RawMessage `json:"parameters"`
		Message    []string        `json:"message"`
	} `json:"commandResponse"`
	CC int32 `json:"overallCompletionCode"`
	RC int32 `json:"overallReasonCode"`
}

// mqsc runs one command.
func (c *client) mqsc(ctx context.Context, command string) (*mqscReply, error) {
	return c.runCommand(ctx, map[string]any{"type": "runCommand", "parameters": map[string]string{"command": command}})
}

// runCommand posts a runCommand or runCommandJSON request.
func (c *client) runCommand(ctx context.Context, request any) (*mqscReply, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	resp, err := c.send(ctx, adminsock.Request{Method: http.MethodPost, Path: adminsock.MQSCPath(c.qm),
		ContentType: "application/json", Body: bytes.NewReader(body)})
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	var r mqscReply
	return &r, json.NewDecoder(resp.Body).Decode(&r)
}

// text is all lines of a reply.
func (r *mqscReply) text() string {
	var b strings.Builder
	for _, c := range r.Response {
		for _, l := range c.Text {
			b.WriteString(l + "\n")
		}
	}
	return b.String()
}

// authList shows the AUTHLIST of the records a DISPLAY AUTHREC finds; none is an empty list.
func (c *client) authList(ctx context.Context, command string) ([]string, error) {
	r, err := c.mqsc(ctx, command)
	if err != nil {
		return nil, err
	}
	var out []string
	in := false
	for _, l := range strings.Split(r.text(), "\n") {
		l = strings.TrimSpace(l)
		if _, rest, ok := strings.Cut(l, "AUTHLIST("); ok {
			in, l = true, rest
		}
		if !in {
			continue
		}
		end := strings.HasSuffix(l, ")")
		out = append(out, strings.FieldsFunc(l, func(r rune) bool { return r == ',' || r == ' ' || r == ')' })...)
		in = !end
	}
	return out, nil
}
