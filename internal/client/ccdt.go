package client

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// CCDT is a client channel definition table: where to find queue managers, for Options.CCDT. Tables are read in JSON; the
// binary ones that a queue manager of the vendor's writes are refused.
type CCDT struct {
	Channels []Channel
}

// Channel is one entry of a table. Only libmqm uses the fields outside Definition.
type Channel struct {
	Definition
	CertLabel string // CERTLABL
	Reconnect string // DEFRECON
	HasExits  bool
}

// Definition has the fields of mq.ClientChannel.
type Definition struct {
	Name         string // CHANNEL, of the server-connection channel
	QueueManager string // QMNAME: the name, or that of a group, by which programs ask for it
	Addr         string // CONNAME: host:port, several with commas between them
	CipherSpec   string // SSLCIPH; blank: no TLS
	PeerName     string // SSLPEER: the pattern that the name in the server's certificate must match
	Weight       int    // CLNTWGHT: 0 comes first, others by chance
	NoAffinity   bool   // AFFINITY(NONE): the chance is a new one for each connection
	Heartbeat    time.Duration
	MaxMsgLength int
}

const (
	maxCCDT     = 16 << 20
	defaultPort = 1414
)

// ReadCCDT reads a table from a file. name is its path or a file URL, as in MQCCDTURL.
func ReadCCDT(name string) (*CCDT, error) {
	path := name
	if u, err := url.Parse(name); err == nil && len(u.Scheme) > 1 { // one letter is a drive
		if u.Scheme != "file" || u.Host != "" && u.Host != "localhost" {
			return nil, fmt.Errorf("%s: channel definition tables must be local files", u.Redacted())
		}
		path = u.Path + u.Opaque
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxCCDT+1))
	if err != nil {
		return nil, err
	}
	t, err := ParseCCDT(b)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return t, nil
}

// ccdtChannel is a definition as JSON has it. What is not here is not obeyed, and may be there.
type ccdtChannel struct {
	Name    string `json:"name"`
	Type    string `json:"type"`
	General struct {
		MaxMsgLength ccdtNumber `json:"maximumMessageLength"`
	} `json:"general"`
	ClientConnection struct {
		QueueManager string `json:"queueManager"`
		Connection   []struct {
			Host string     `json:"host"`
			Port ccdtNumber `json:"port"`
		} `json:"connection"`
	} `json:"clientConnection"`
	TransmissionSecurity struct {
		CipherSpec string `json:"cipherSpecification"`
		PeerName   string `json:"certificatePeerName"`
		CertLabel  any    `json:"certificateLabel"`
	} `json:"transmissionSecurity"`
	ConnectionManagement struct {
		Weight    ccdtNumber `json:"clientWeight"`
		Affinity  string     `json:"affinity"`
		Reconnect any        `json:"defaultReconnect"`
		Heartbeat ccdtNumber `json:"heartbeatInterval"`
	} `json:"connectionManagement"`
	Exits any `json:"exits"`
}

// looseText formats a value of any JSON type. Package mq accepts tables whatever the attributes that it does not use contain.
func looseText(v any) string {
	if v == nil {
		return ""
	}
	return strings.TrimSpace(fmt.Sprint(v))
}

// namesExit reports whether a JSON value has a "name" that is not blank, at any depth.
func namesExit(v any) bool {
	switch v := v.(type) {
	case []any:
		return slices.ContainsFunc(v, namesExit)
	case map[string]any:
		return looseText(v["name"]) != "" || namesExit(slices.Collect(maps.Values(v)))
	}
	return false
}

// ccdtNumber is an integer, which templates often write in quotes.
type ccdtNumber int

// UnmarshalJSON implements json.Unmarshaler.
func (n *ccdtNumber) UnmarshalJSON(text []byte) error {
	if json.Unmarshal(bytes.Trim(text, `"`), (*int)(n)) != nil {
		return fmt.Errorf("%.40s is not an integer", text)
	}
	return nil
}

// ParseCCDT reads a table in JSON. Definitions of other types than clientConnection are left out.
func ParseCCDT(data []byte) (*CCDT, error) {
	if len(data) > maxCCDT {
		return nil, fmt.Errorf("a channel definition table can have at most %d bytes", maxCCDT)
	}
	if strings.HasPrefix(string(data), "AMQ") {
		return nil, errors.New("binary channel definition tables are not supported; use JSON")
	}
	data, err := textfile.Decode(data)
	if err != nil {
		return nil, fmt.Errorf("channel definition table: %w", err)
	}
	var file struct {
		Channel []ccdtChannel `json:"channel"`
	}
	if err := json.Unmarshal(data, &file); err != nil {
		return nil, fmt.Errorf("expected a channel definition table in JSON: %w", withLine(data, err))
	}
	if file.Channel == nil {
		return nil, errors.New(`a channel definition table requires an array "channel"`)
	}
	t := &CCDT{}
	for i := range file.Channel {
		d := &file.Channel[i]
		c, err := d.channel()
		switch {
		case err != nil:
			return nil, fmt.Errorf("definition %d (channel %q): %w", i+1, d.Name, err)
		case c != nil:
			t.Channels = append(t.Channels, *c)
		}
	}
	return t, nil
}

// channel checks a definition; nil when it is of another type.
func (d *ccdtChannel) channel() (*Channel, error) {
	m := &d.ConnectionManagement
	switch {
	case d.Name == "", d.Type == "":
		return nil, errors.New(`"name" and "type" are required`)
	case !strings.EqualFold(d.Type, "clientConnection"):
		return nil, nil
	case len(d.Name) > mqi.MQ_CHANNEL_NAME_LENGTH:
		return nil, fmt.Errorf("the name is longer than %d characters", mqi.MQ_CHANNEL_NAME_LENGTH)
	case len(d.ClientConnection.Connection) == 0:
		return nil, errors.New(`"clientConnection" has no "connection"`)
	case m.Weight < 0 || m.Weight > 99:
		return nil, fmt.Errorf(`"clientWeight" is %d, not in the range 0 to 99`, m.Weight)
	case m.Heartbeat < 0, d.General.MaxMsgLength < 0:
		return nil, errors.New("a number is negative")
	case m.Affinity != "" && !strings.EqualFold(m.Affinity, "none") && !strings.EqualFold(m.Affinity, "preferred"):
		return nil, fmt.Errorf(`"affinity" is %q, neither "preferred" nor "none"`, m.Affinity)
	}
	c := &Channel{CertLabel: looseText(d.TransmissionSecurity.CertLabel), Reconnect: looseText(m.Reconnect), HasExits: namesExit(d.Exits)}
	c.Definition = Definition{Name: d.Name, QueueManager: d.ClientConnection.QueueManager, CipherSpec: d.TransmissionSecurity.CipherSpec,
		PeerName: d.TransmissionSecurity.PeerName, Weight: int(m.Weight), NoAffinity: strings.EqualFold(m.Affinity, "none"),
		Heartbeat: time.Duration(m.Heartbeat) * time.Second, MaxMsgLength: int(d.General.MaxMsgLength)}
	var addrs []string
	for _, a := range d.ClientConnection.Connection {
		port := cmp.Or(int(a.Port), defaultPort)
		host := strings.TrimSuffix(strings.TrimPrefix(a.Host, "["), "]") // of an IPv6 address
		if host == "" || strings.ContainsAny(host, ", []()") || port < 1 || port > 65535 {
			return nil, fmt.Errorf("host %q with port %d is not a valid address", a.Host, a.Port)
		}
		addrs = append(addrs, net.JoinHostPort(host, strconv.Itoa(port)))
	}
	c.Addr = strings.Join(addrs, ",")
	return c, nil
}

// Matching lists the definitions for a queue manager name as MQCONN takes it, in the order in which they are to be tried: those
// whose QueueManager it is, without the asterisk that it may begin with. A blank name, or an asterisk alone, means those with a
// blank QueueManager. Of these the ones of weight 0 come first, by channel name, then the others by chance, each in proportion to
// its weight: one order for all programs of a machine, or with affinity none, a new one each time.
func (t *CCDT) Matching(name string) []Channel {
	name = strings.TrimPrefix(strings.TrimSpace(name), "*")
	var out []Channel
	for _, c := range t.Channels {
		if strings.TrimSpace(c.QueueManager) == name {
			out = append(out, c)
		}
	}
	slices.SortStableFunc(out, func(a, b Channel) int {
		return cmp.Or(cmp.Compare(min(a.Weight, 1), min(b.Weight, 1)), strings.Compare(a.Name, b.Name))
	})
	first := 0
	for first < len(out) && out[first].Weight == 0 {
		first++
	}
	draw(out[first:], name)
	return out
}

// draw puts definitions into an order by weight.
func draw(list []Channel, name string) {
	chance := rand.IntN
	if !slices.ContainsFunc(list, func(c Channel) bool { return c.NoAffinity }) {
		host, _ := os.Hostname()
		h := fnv.New64a()
		io.WriteString(h, host)
		chance = rand.New(rand.NewPCG(h.Sum64(), uint64(len(name)))).IntN
	}
	for ; len(list) > 1; list = list[1:] {
		sum := 0
		for _, c := range list {
			sum += c.Weight
		}
		at, left := 0, chance(sum)
		for left >= list[at].Weight {
			left -= list[at].Weight
			at++
		}
		c := list[at]
		copy(list[1:at+1], list[:at])
		list[0] = c
	}
}

// candidate is a connection to try.
type candidate struct {
	Options
	bad error // it cannot be
}

// candidates are the connections to try, in turn.
func (o *Options) candidates() ([]candidate, error) {
	bad := func(r Reason, why string) error { return Fail("MQCONN", o.QueueManager, r, errors.New(why)) }
	if o.CCDT == nil {
		return []candidate{{Options: *o}}, nil
	}
	if o.Addr != "" || o.Channel != "" {
		return nil, bad(optionsError, "CCDT cannot be combined with Addr or Channel")
	}
	list := o.CCDT.Matching(o.QueueManager)
	if len(list) == 0 {
		return nil, bad(QMgrNameError, "the channel definition table has no entry for that name")
	}
	var out []candidate
	for _, c := range list {
		n := candidate{Options: *o}
		n.Addr, n.Channel = c.Addr, c.Name
		n.Heartbeat = cmp.Or(o.Heartbeat, c.Heartbeat)
		if c.MaxMsgLength > 0 && (o.MaxMsgLength == 0 || c.MaxMsgLength < o.MaxMsgLength) {
			n.MaxMsgLength = c.MaxMsgLength
		}
		if o.Keys != nil && c.CipherSpec != "" {
			n.TLS, n.bad = o.Keys(c.CertLabel)
		}
		if n.bad == nil {
			n.TLS, n.bad = c.tls(n.TLS)
		}
		out = append(out, n)
	}
	return out, nil
}

// ErrPeerName is the cause when a definition's SSLPEER refuses the server.
var ErrPeerName = errors.New("the name in the server's certificate does not match")

// tls narrows a configuration to what the definition allows; nil when it is without TLS.
func (c *Channel) tls(base *tls.Config) (*tls.Config, error) {
	if c.CipherSpec == "" {
		return nil, nil
	}
	spec, ok := auth.FindCipherSpec(c.CipherSpec)
	switch {
	case !ok:
		return nil, Fail("MQCONN", c.Name, unsupportedCipher, fmt.Errorf("cipher specification %s is not one of %s", c.CipherSpec,
			strings.Join(auth.CipherSpecs(), " ")))
	case base == nil:
		return nil, Fail("MQCONN", c.Name, KeyRepositoryError, fmt.Errorf("the definition has cipher specification %s: "+
			"Options.TLS must specify which certificates are trusted", c.CipherSpec))
	}
	t := base.Clone()
	t.MinVersion, t.MaxVersion, t.CipherSuites = spec.Min, spec.Max, spec.Suites
	if c.PeerName != "" {
		before := t.VerifyConnection
		t.VerifyConnection = func(s tls.ConnectionState) error {
			if len(s.PeerCertificates) == 0 || !auth.MatchPeer(c.PeerName, auth.SubjectOf(s.PeerCertificates[0])) {
				return fmt.Errorf("%w %s", ErrPeerName, c.PeerName)
			}
			if before != nil {
				return before(s)
			}
			return nil
		}
	}
	return t, nil
}

// withLine adds the line number to an error of encoding/json.
func withLine(data []byte, err error) error {
	var offset int64
	switch cause := err.(type) {
	case *json.SyntaxError:
		offset = cause.Offset
	case *json.UnmarshalTypeError:
		offset = cause.Offset
	default:
		return err
	}
	before := data[:min(max(offset-1, 0), int64(len(data)))]
	return fmt.Errorf("%w (line %d)", err, 1+bytes.Count(before, []byte("\n")))
}
