package messaging

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/mq"
)

// port carries the messages of one command: httpPort over the socket or a context, and mqiPort over a client connection.
// Each has its own batches and commits. Flags, output, hints and exit codes belong to the commands.
type port interface {
	// Put puts each message of a source. It writes a JSON line to ids for each one that is committed.
	Put(r api.PutRequest, from source, ids io.Writer) (putCount, error)
	// Take gets or browses messages, or receives publications.
	Take(r api.GetRequest, to api.Receiver) (api.Taken, error)
	// Request is api.Client.Request.
	Request(r api.Request, body []byte, to api.Receiver) (replies int, kept string, err error)
	// Close ends a command that had the given result, and returns the error to report.
	Close(result error) error
}

// source calls send for each message, and flush before it may have to wait and at its end.
type source func(send func(body []byte) error, flush func() error) error

// putCount says how far a put got. It is zero if the destination was not opened.
type putCount struct {
	sent     int // messages that may have reached the queue manager
	accepted int // those whose commit it has confirmed
}

// open returns the port that the flags and the argument QM select.
func (f *remoteFlags) open(e *cli.Env, c *cobra.Command, qm string) (port, error) {
	if f.on() {
		conn, err := connectRemote(e, f, qm)
		return &mqiPort{ctx: e.Ctx, conn: conn}, err
	}
	client, err := cli.ClientOf(c, qm)
	return &httpPort{e: e, client: client}, err
}

// interrupted reports whether a port has lost its connection, so that the outcome of its last messages is unknown.
func interrupted(err error) bool {
	if errors.As(err, new(*api.Failure)) {
		return !errors.As(err, new(*adminsock.Refusal))
	}
	return errors.Is(err, mq.ConnectionBroken) || errors.Is(err, mq.CallInterrupted)
}

// numbered names messages by their positions.
func numbered(first, last int) string {
	if first == last {
		return fmt.Sprintf("message %d", first)
	}
	return fmt.Sprintf("messages %d to %d", first, last)
}
