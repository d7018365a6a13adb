package messaging

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/internal/contexts"
	"github.com/qmgrd/qmgrd/cmd/internal/password"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig/publicroots"
	"github.com/qmgrd/qmgrd/mq"
)

// put, get, browse, publish and subscribe as a client: --connect reaches a queue manager through a channel, anywhere, and not
// through the socket of one on this machine.

// remoteFlags say which queue manager, and as whom.
type remoteFlags struct {
	addr, channel      string
	user, passwordFile string
	tls                bool
	contexts.TLS
}

// remote adds the flags to a command.
func (f *remoteFlags) remote(c *cobra.Command) {
	cli.AddressVar(c.Flags(), &f.addr, "connect", "connect as a client to `host:port`; a comma-separated list is tried in order")
	c.Flags().StringVar(&f.channel, "channel", "", "with --connect: server-connection channel `name`")
	c.Flags().StringVar(&f.user, "user", "", "with --connect: user `id` to authenticate as (CONNAUTH)")
	c.Flags().StringVar(&f.passwordFile, "password-file", "", "with --user: `file` whose first line is the password, or - for standard input")
	c.Flags().BoolVar(&f.tls, "tls", false, "with --connect: use TLS; the other --tls flags imply it")
	cli.TLSFlags(c, &f.TLS, "--connect")
}

func (f *remoteFlags) on() bool { return f.addr != "" }

// check refuses flags that say nothing without others.
func (f *remoteFlags) check() error {
	needs := func(flag, value, other, by string) error {
		if value != "" && by == "" {
			return fmt.Errorf("%s needs %s", flag, other)
		}
		return nil
	}
	connect := map[bool]string{true: "yes"}
	return errors.Join(needs("--connect", f.addr, "--channel", f.channel), needs("--channel", f.channel, "--connect", f.addr),
		needs("--user", f.user, "--connect", f.addr), needs("--user", f.user, "--password-file", f.passwordFile),
		needs("--password-file", f.passwordFile, "--user", f.user), needs("--tls-key", f.Key, "--tls-cert", f.Cert),
		needs("--tls", f.CA+f.Cert+f.ServerName+connect[f.tls], "--connect", f.addr))
}

// remoteHeartbeat ends a command and its locks within a minute if its link stalls.
const remoteHeartbeat = 25 * time.Second

// connectRemote connects to the queue manager qm; * is whichever the channel reaches.
func connectRemote(e *cli.Env, f *remoteFlags, qm string) (*mq.Conn, error) {
	o, err := f.options(e, qm)
	if err != nil {
		return nil, err
	}
	o.Heartbeat, o.ShortHeartbeat = remoteHeartbeat, true
	c, err := mq.Connect(e.Ctx, o)
	if err == nil {
		WarnOfPlaintext(e, o)
	}
	return c, remoteError(err)
}

// options reads the password and the TLS files.
func (f *remoteFlags) options(e *cli.Env, qm string) (o mq.Options, err error) {
	if contexts.Selects(qm) {
		return o, fmt.Errorf("--connect cannot be combined with the context %s, which has its own address", qm)
	}
	o = mq.Options{Addr: f.addr, Channel: f.channel, QueueManager: qm, User: f.user, ApplName: "qmgrd"}
	if f.user != "" {
		if o.Password, err = password.ReadFile(f.passwordFile, e.Stdin); err != nil {
			return o, err
		}
	}
	o.TLS, err = f.config()
	return o, err
}

// WarnOfPlaintext warns if a connection with these options has sent its password to another machine without TLS.
func WarnOfPlaintext(e *cli.Env, o mq.Options) {
	if o.Password != "" && o.TLS == nil && !loopback(o.Addr) {
		fmt.Fprintln(e.Stderr, "warning: without --tls the password is sent in plaintext")
	}
}

// ClientFlags are --connect and its companions, for a command of another package that makes its own connections.
type ClientFlags struct{ flags remoteFlags }

// AddTo adds the flags to a command.
func (f *ClientFlags) AddTo(c *cobra.Command) { f.flags.remote(c) }

// Options checks the flags, and returns the options of a client connection to qm. Without --connect, their Addr is blank.
func (f *ClientFlags) Options(e *cli.Env, qm string) (mq.Options, error) {
	if err := f.flags.check(); err != nil || !f.flags.on() {
		return mq.Options{}, err
	}
	return f.flags.options(e, qm)
}

// ClientError gives an error of a client connection its exit code and advice.
func ClientError(err error) error { return remoteError(err) }

// config is that of TLS, nil without.
func (f *remoteFlags) config() (*tls.Config, error) {
	if !f.tls && f.CA == "" && f.Cert == "" && f.ServerName == "" {
		return nil, nil
	}
	if f.CA == "" {
		publicroots.Install()
	}
	return f.Config()
}

// loopback reports whether all addresses are this machine's own.
func loopback(addrs string) bool {
	for a := range strings.SplitSeq(addrs, ",") {
		host, _, _ := net.SplitHostPort(strings.TrimSpace(a))
		if ip := net.ParseIP(host); host != "localhost" && (ip == nil || !ip.IsLoopback()) {
			return false
		}
	}
	return true
}

// adviceFor says what to look at after a reason code of a client.
var adviceFor = map[mq.Reason]string{
	mq.HostNotAvailable: "is a listener running there (START LISTENER, qmgrd start --listen)?",
	mq.UnknownChannel:   "--channel must name a SVRCONN channel, and is case-sensitive",
	mq.ChannelNotAvailable: "START CHANNEL starts one that was stopped; MAXINST, MAXINSTC and MaxChannels in qm.ini limit its instances; " +
		"a channel with an exit is also refused, as the queue manager's error log shows",
	mq.SSLInitialization: "compare --tls, --tls-ca, --tls-name and --tls-cert with SSLCIPH and SSLCAUTH of the channel",
	mq.QMgrNameError:     "the channel belongs to a different queue manager; use * to accept any",
	mq.NotAuthorized: "compare --user and --password-file with CONNAUTH, CHLAUTH of the channel and SET AUTHREC; " +
		"the queue manager's error log gives the cause",
}

// remoteError gives an error of the client its exit code, and advice.
func remoteError(err error) error {
	var m *mq.Error
	if err == nil || !errors.As(err, &m) {
		return err
	}
	text := err
	advice := adviceFor[m.Reason]
	if m.Reason == mq.NotAuthorized && !strings.HasPrefix(m.Op, "MQCONN") { // the login was accepted
		advice = grantAdvice
	}
	if advice != "" {
		text = fmt.Errorf("%w; %s", err, advice)
	}
	switch m.Reason {
	case mq.HostNotAvailable, mq.ConnectionBroken, mq.QMgrNotAvailable, mq.SSLInitialization:
		return text
	}
	return cli.WithCode(cli.ExitRefused, text)
}

// goodbye is how long a session that has failed may take to end in order.
const goodbye = 2 * time.Second

// closeRemote ends a session in order; an error before it counts more, and what was not committed is backed out.
func closeRemote(ctx context.Context, c *mq.Conn, err error) error {
	if err != nil {
		bye, done := context.WithTimeout(context.WithoutCancel(ctx), goodbye)
		defer done()
		if c.Backout(bye) == nil {
			_ = c.Disconnect(bye) // or the log would have a client that was lost
		}
		c.Close()
		return err
	}
	return remoteError(c.Disconnect(ctx))
}
