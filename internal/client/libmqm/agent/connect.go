package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"os/user"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/client"
	"github.com/qmgrd/qmgrd/internal/client/libmqm/abi"
	"github.com/qmgrd/qmgrd/internal/client/local"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Groups of MQCNO options.
const (
	sharedHandle      = mqi.MQCNO_HANDLE_SHARE_BLOCK | mqi.MQCNO_HANDLE_SHARE_NO_BLOCK
	sharingOptions    = sharedHandle | mqi.MQCNO_HANDLE_SHARE_NONE
	bindingOptions    = mqi.MQCNO_LOCAL_BINDING | mqi.MQCNO_CLIENT_BINDING
	reconnectOptions  = mqi.MQCNO_RECONNECT | mqi.MQCNO_RECONNECT_Q_MGR | mqi.MQCNO_RECONNECT_DISABLED
	accountingOptions = mqi.MQCNO_ACCOUNTING_MQI_ENABLED | mqi.MQCNO_ACCOUNTING_MQI_DISABLED | mqi.MQCNO_ACCOUNTING_Q_ENABLED | mqi.MQCNO_ACCOUNTING_Q_DISABLED
	// satisfiedOptions ask for nothing that a connection with its own socket lacks.
	satisfiedOptions = mqi.MQCNO_FASTPATH_BINDING | mqi.MQCNO_SHARED_BINDING | mqi.MQCNO_ISOLATED_BINDING |
		mqi.MQCNO_NO_CONV_SHARING | mqi.MQCNO_ALL_CONVS_SHARE | mqi.MQCNO_ACTIVITY_TRACE_DISABLED
)

// bindVariable makes MQCNO_HANDLE_SHARE_NONE the default, as in IBM MQ.
const bindVariable = "QMGRD_MQI_BIND_THREADS"

// localCCSIDVariable replaces the queue manager's CCSID for local programs that expect another, such as 1208.
const localCCSIDVariable = "QMGRD_MQI_LOCAL_CCSID"

// origin is what a second MQCONN must repeat to get the handle of the first.
type origin struct {
	thread                                         thread // 0 for a shared handle
	binding                                        int32
	name, channel, address, cipher, user, password string
}

// connecting is one MQCONN or MQCONNX.
type connecting struct {
	*settings
	name                                                    string
	clientOnly                                              bool
	cno                                                     abi.MQCNO
	cnoOut                                                  argument
	cd                                                      abi.MQCD
	sco                                                     abi.MQSCO
	csp                                                     abi.MQCSP
	bno                                                     abi.MQBNO
	peerName, keysPassword, user, password, token, tableURL string
}

func readConnect(r *request) *connecting {
	p := &connecting{name: text(r.next().data), clientOnly: r.int() != 0, settings: parseSettings(r.next().data),
		cno: abi.DefaultMQCNO(), cd: abi.DefaultMQCDClientConn(), sco: abi.DefaultMQSCO(), bno: abi.DefaultMQBNO()}
	p.cnoOut = r.structure(&p.cno)
	r.structure(&p.cd)
	p.peerName = text(r.next().data)
	if r.structure(&p.sco); p.sco.Version < mqi.MQSCO_VERSION_5 {
		clear(p.sco.CertificateLabel[:]) // it begins in the padding of version 4
	}
	p.keysPassword = string(r.next().data)
	r.structure(&p.csp)
	p.user, p.password, p.tableURL = text(r.next().data), strings.TrimRight(string(r.next().data), "\x00"), text(r.next().data)
	r.structure(&p.bno)
	if privileged := r.int() != 0; privileged {
		p.dropEnvironment()
	}
	if p.csp.AuthenticationType == mqi.MQCSP_AUTH_ID_TOKEN {
		p.token, p.password = strings.TrimSpace(p.password), ""
	} else if password := text(p.cd.Password[:]); p.user == "" && password != "" {
		p.user, p.password = text(p.cd.UserIdentifier[:]), password
	}
	return p
}

// connect serves MQCONN and MQCONNX.
func (a *agent) connect(r *request) error {
	hconn, notices := r.next(), r.next()
	p := readConnect(r)
	c, err := a.establish(r, p)
	if !failed(err) {
		var newlyBound int32 // the library ends such a connection with its thread
		if err == nil && c.gate.only != 0 {
			newlyBound = 1
		}
		hconn.writeInts(c.hconn, newlyBound)
		if p.cno.Version >= mqi.MQCNO_VERSION_5 {
			p.cno.ConnectionId = c.core.ID()
			p.cnoOut.write(p.cno.Bytes())
		}
	}
	var lines []byte
	if p.get(debugVariable) != "" {
		lines = fmt.Appendf(lines, "libmqm: %s\n", describeConnect(c, err))
	}
	for _, notice := range p.notices {
		if _, printed := a.noticed.LoadOrStore(notice, true); !printed {
			lines = fmt.Appendf(lines, "libmqm: %s\n", notice)
		}
	}
	notices.write(lines)
	return err
}

func (a *agent) establish(r *request, p *connecting) (*connection, error) {
	binding, err := p.binding()
	if err = cmp.Or(p.check(), err); err != nil {
		return nil, err
	}
	c := newConnection(a)
	c.origin = origin{binding: binding, name: p.name, user: p.user,
		channel: text(p.cd.ChannelName[:]), address: p.connectionName() + p.tableURL, cipher: text(p.cd.SSLCipherSpec[:])}
	if binding != mqi.MQCNO_CLIENT_BINDING {
		c.socket, _ = local.Find(p.get, p.name) // connectLocally reports the error
	}
	c.gate.noBlock = p.cno.Options&mqi.MQCNO_HANDLE_SHARE_NO_BLOCK != 0
	bind := p.keyword(bindVariable)
	if bind != "" && bind != "YES" && bind != "NO" {
		return nil, refusal(mqi.MQRC_ENVIRONMENT_ERROR, "%s=%s is not YES or NO", bindVariable, bind)
	}
	if p.cno.Options&mqi.MQCNO_HANDLE_SHARE_NONE != 0 || bind == "YES" && p.cno.Options&sharedHandle == 0 {
		c.gate.only = r.thread
	}
	if p.cno.Options&sharedHandle == 0 {
		c.origin.thread, c.origin.password = r.thread, p.password+p.token
		if first := a.existing(c.origin, c.socket); first != nil {
			return first, warning(mqi.MQRC_ALREADY_CONNECTED)
		}
	}
	if binding != mqi.MQCNO_CLIENT_BINDING {
		err = p.connectLocally(c)
		c.local = err == nil
	}
	absent := reason(err) == mqi.MQRC_Q_MGR_NAME_ERROR || reason(err) == mqi.MQRC_Q_MGR_NOT_AVAILABLE
	if binding == mqi.MQCNO_CLIENT_BINDING || binding == 0 && absent {
		if clientErr := p.connectAsClient(c); clientErr != errNoChannel || err == nil {
			err = clientErr
		}
	}
	if err != nil {
		return nil, err
	}
	a.add(c)
	if c.core.Reconnects() {
		go c.core.WhileLost(c.attemptWhileIdle)
	}
	return c, nil
}

// check refuses what neither kind of connection supports.
func (p *connecting) check() error {
	const supported = sharingOptions | bindingOptions | reconnectOptions | accountingOptions | satisfiedOptions
	switch o := p.cno.Options; {
	case o&^supported != 0:
		return refusal(mqi.MQRC_OPTIONS_ERROR, "the MQCNO options %#x are not supported", o&^supported)
	case several(o & sharingOptions), several(o & bindingOptions), several(o & reconnectOptions):
		return refusal(mqi.MQRC_OPTIONS_ERROR, "the MQCNO options %#x conflict", o)
	case p.csp.AuthenticationType == mqi.MQCSP_AUTH_ID_TOKEN && (p.token == "" || len(p.token) > mqi.MQ_CSP_TOKEN_LENGTH):
		return refusal(mqi.MQRC_CSP_ERROR, "a token needs an MQCSP of version 3, and 1 to %d bytes", mqi.MQ_CSP_TOKEN_LENGTH)
	case p.token == "" && p.csp.AuthenticationType != mqi.MQCSP_AUTH_NONE && p.csp.AuthenticationType != mqi.MQCSP_AUTH_USER_ID_AND_PWD:
		return refusal(mqi.MQRC_CSP_ERROR, "unknown AuthenticationType %d", p.csp.AuthenticationType)
	case p.user == "" && p.password != "":
		return refusal(mqi.MQRC_NOT_AUTHORIZED, "a password needs a user ID")
	case p.bno != abi.DefaultMQBNO():
		return refusal(mqi.MQRC_BNO_ERROR, "only the default balancing options are supported")
	}
	return nil
}

// binding returns MQCNO_LOCAL_BINDING, MQCNO_CLIENT_BINDING, or 0 to try both in that order.
func (p *connecting) binding() (int32, error) {
	switch option, variable := p.cno.Options&bindingOptions, p.keyword("MQ_CONNECT_TYPE"); {
	case p.clientOnly && option == mqi.MQCNO_LOCAL_BINDING:
		return 0, refusal(mqi.MQRC_OPTIONS_ERROR, "this library makes only client connections")
	case option != 0:
		return option, nil
	case p.clientOnly, variable == "CLIENT":
		return mqi.MQCNO_CLIENT_BINDING, nil
	case variable == "LOCAL":
		return mqi.MQCNO_LOCAL_BINDING, nil
	case variable != "" && variable != "STANDARD" && variable != "FASTPATH":
		return 0, refusal(mqi.MQRC_ENVIRONMENT_ERROR, "MQ_CONNECT_TYPE=%s is not CLIENT, LOCAL, STANDARD or FASTPATH", variable)
	case p.connectionName() != "", p.tableURL != "": // a local queue manager of the same name is not the one meant
		return mqi.MQCNO_CLIENT_BINDING, nil
	}
	return 0, nil
}

func (p *connecting) connectLocally(c *connection) error {
	socket, err := local.Find(p.get, p.name)
	if err != nil {
		return err
	}
	var reported atomic.Int32
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		conn, ccsid, err := local.Dial(ctx, socket, c.agent.pid)
		reported.Store(ccsid)
		return conn, err
	}
	err = p.connect(c, client.Options{Addr: local.Addr, Channel: local.Channel, Dial: dial}, "")
	if setting := p.keyword(localCCSIDVariable); setting != "" {
		c.charsets.qmgr = p.charset(localCCSIDVariable, setting)
	} else {
		c.charsets.qmgr = p.charset("the queue manager's CCSID", strconv.Itoa(int(reported.Load())))
	}
	return err
}

func (p *connecting) connectAsClient(c *connection) error {
	if err := p.readIni(); err != nil {
		return err
	}
	channels, err := p.channels()
	if err != nil {
		return err
	}
	ccsid := p.charset("MQCCSID", p.keyword("MQCCSID"))
	c.charsets = charsets{qmgr: ccsid, appl: ccsid}
	err = p.connect(c, client.Options{CCDT: &client.CCDT{Channels: channels}, Keys: p.keys}, channels[0].Reconnect)
	if errors.Is(err, client.ErrPeerName) {
		return refusal(mqi.MQRC_SSL_PEER_NAME_MISMATCH, "%w", errors.Unwrap(err))
	}
	return err
}

// connect adds the options that both kinds of connection have. defRecon is the channel's DEFRECON.
func (p *connecting) connect(c *connection, o client.Options, defRecon string) error {
	o.QueueManager, o.User, o.Password, o.Token = p.name, p.user, p.password, p.token
	o.ApplName = cmp.Or(text(p.cno.ApplName[:]), p.get("MQAPPLNAME"), p.program)
	o.NewReceiver, o.PropertyRoom, o.Reconnecting = newBell, client.MaxMessage, c.reconnecting
	o.OSUser = cmp.Or(p.get("USER"), strconv.Itoa(os.Geteuid()))
	if u, err := user.LookupId(strconv.Itoa(os.Geteuid())); err == nil {
		o.OSUser = u.Username
	}
	reconnect, err := p.reconnectOption(defRecon)
	if err != nil {
		return err
	}
	if o.Flags = p.cno.Options&^reconnectOptions | reconnect; reconnect != 0 {
		seconds, err := strconv.ParseUint(cmp.Or(p.get(iniReconnectTimeout), "0"), 10, 31)
		if err != nil {
			return refusal(mqi.MQRC_ENVIRONMENT_ERROR, "MQReconnectTimeout=%s in mqclient.ini is not a number of seconds from 0 to %d",
				p.get(iniReconnectTimeout), math.MaxInt32)
		}
		o.Reconnect = &client.Reconnect{Timeout: time.Duration(seconds) * time.Second, Notify: c.attempted}
	}
	c.core, err = client.Connect(context.Background(), o)
	return withAdvice(err, o.CCDT)
}

// reconnectOption returns MQCNO_RECONNECT, MQCNO_RECONNECT_Q_MGR or 0. The program decides, unless the default is DISABLED.
func (p *connecting) reconnectOption(defRecon string) (int32, error) {
	word, source := p.keyword(iniReconnect), "DefRecon="+p.get(iniReconnect)+" in mqclient.ini"
	if word == "" {
		word, source = cmp.Or(strings.ToUpper(defRecon), "NO"), "the channel's default for reconnection, "+defRecon+","
	}
	standard, known := map[string]int32{"NO": 0, "YES": mqi.MQCNO_RECONNECT, "QMGR": mqi.MQCNO_RECONNECT_Q_MGR}[word]
	switch {
	case word == "DISABLED":
		return 0, nil
	case !known:
		return 0, refusal(mqi.MQRC_ENVIRONMENT_ERROR, "%s is not YES, NO, QMGR or DISABLED", source)
	}
	return cmp.Or(p.cno.Options&reconnectOptions, standard) &^ mqi.MQCNO_RECONNECT_DISABLED, nil
}
