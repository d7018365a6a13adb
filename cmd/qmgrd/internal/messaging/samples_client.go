package messaging

// The samples that use a client connection.

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"os"

	"github.com/chzyer/readline"

	"github.com/qmgrd/qmgrd/cmd/internal/clientenv"
	"github.com/qmgrd/qmgrd/cmd/internal/password"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

// clientSample connects the client form of a sample.
func clientSample(e *cli.Env, name string, args []string) (_ *sample, err error) {
	if err := checkSampleCommand(name, args); err != nil {
		return nil, err
	}
	fmt.Fprintln(e.Stdout, samples[name].first)
	in := bufio.NewReader(e.Stdin)
	o := mq.Options{ApplName: name + "c", User: os.Getenv("MQSAMP_USER_ID")}
	if len(args) > 1 {
		o.QueueManager = args[1]
	}
	if o.User != "" {
		if o.Password, err = samplePassword(e, in); err != nil {
			return nil, cli.WithCode(99, fmt.Errorf("no password for user %s: %w", o.User, err))
		}
	}
	conn, err := connectClient(e.Ctx, o)
	switch {
	case errors.As(err, new(clientenv.TableError)):
		return nil, reasonCode("MQCONN", mqi.MQRC_CCDT_URL_ERROR, err)
	case errors.As(err, new(*mq.Error)):
		return nil, sampleError(err)
	case err != nil:
		return nil, reasonCode("MQCONN", mqi.MQRC_Q_MGR_NAME_ERROR, err)
	}
	return &sample{port: &mqiPort{ctx: e.Ctx, conn: conn}, input: in}, nil
}

func samplePassword(e *cli.Env, in *bufio.Reader) (string, error) {
	if f, ok := e.Stdin.(*os.File); ok && readline.IsTerminal(int(f.Fd())) {
		return password.Read(f, e.Stderr, "Enter password: ")
	}
	line, err := readLine(in)
	return string(bytes.TrimSuffix(line, []byte("\r"))), err
}

// Amqsputc is the MQ program amqsputc.
var Amqsputc = &cli.Program{
	Name:       "amqsputc",
	Usage:      "amqsputc QUEUE [QM [8208 [0 [TARGET-QM]]]]",
	Positional: true,
	Run:        over(clientSample, "amqsput", amqsput),
	Help: `Run amqsput over a client connection.

It connects as MQSERVER or the JSON channel table in MQCCDTURL says. If MQSAMP_USER_ID
names a user, the password is read from the terminal or the first line of input.

Examples:
  MQSERVER='APP/TCP/localhost(1414)' MQSAMP_USER_ID=app amqsputc ORDERS QM1`,
}

// Amqsgetc is the MQ program amqsgetc.
var Amqsgetc = &cli.Program{
	Name:       "amqsgetc",
	Usage:      "amqsgetc QUEUE [QM [8193 [0]]]",
	Positional: true,
	Run:        over(clientSample, "amqsget", amqsget),
	Help: `Run amqsget over a client connection.

It connects as MQSERVER or the JSON channel table in MQCCDTURL says. If MQSAMP_USER_ID
names a user, the password is read from the terminal or the first line of input.

Examples:
  MQSERVER='APP/TCP/localhost(1414)' MQSAMP_USER_ID=app amqsgetc ORDERS QM1`,
}

// Amqsbcgc is the MQ program amqsbcgc.
var Amqsbcgc = &cli.Program{
	Name:       "amqsbcgc",
	Usage:      "amqsbcgc QUEUE [QM]",
	Positional: true,
	Run:        over(clientSample, "amqsbcg", amqsbcg),
	Help: `Run amqsbcg over a client connection.

It connects as MQSERVER or the JSON channel table in MQCCDTURL says. If MQSAMP_USER_ID
names a user, the password is read from the terminal or the first line of input.

Examples:
  MQSERVER='APP/TCP/localhost(1414)' MQSAMP_USER_ID=app amqsbcgc ORDERS QM1`,
}
