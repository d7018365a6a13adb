package agent

import (
	"cmp"
	"crypto/tls"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/client"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// The channel definitions and TLS settings of a client connection.

var errNoChannel = refusal(mqi.MQRC_Q_MGR_NAME_ERROR, "no MQCD, MQSERVER, mqclient.ini or channel definition table defines a channel")

// reconnectWords are the values of DEFRECON.
var reconnectWords = map[int32]string{mqi.MQRCN_NO: "NO", mqi.MQRCN_YES: "YES", mqi.MQRCN_Q_MGR: "QMGR", mqi.MQRCN_DISABLED: "DISABLED"}

func (p *connecting) connectionName() string {
	return cmp.Or(text(p.cd.ConnectionName[:]), text(p.cd.ShortConnectionName[:]))
}

// channels returns at least one definition, from the first source that has any.
func (p *connecting) channels() ([]client.Channel, error) {
	if err := p.checkCD(); err != nil {
		return nil, err
	}
	cd := &p.cd
	var one client.Channel
	one.QueueManager = strings.TrimPrefix(strings.TrimSpace(p.name), "*")
	one.Name, one.CipherSpec, one.PeerName = text(cd.ChannelName[:]), text(cd.SSLCipherSpec[:]), p.peerName
	switch variable := p.get(client.ServerVariable); {
	case one.Name != "", one.CipherSpec != "", p.connectionName() != "": // bindings pass an empty MQCD to mean none
		addrs, err := client.Addresses(p.connectionName())
		if err != nil || one.Name == "" {
			return nil, refusal(mqi.MQRC_CD_ERROR, "the MQCD needs a ChannelName, and a ConnectionName of the form host(port)")
		}
		one.Addr, one.CertLabel, one.Reconnect = strings.Join(addrs, ","), text(cd.CertificateLabel[:]), reconnectWords[cd.DefReconnect]
		one.Heartbeat, one.MaxMsgLength = time.Duration(cd.HeartbeatInterval)*time.Second, int(cd.MaxMsgLength)
	case strings.TrimSpace(variable) != "" && p.tableURL == "":
		server, err := client.ParseServer(variable)
		if err != nil {
			return nil, refusal(mqi.MQRC_Q_MGR_NAME_ERROR, "%w", err)
		}
		one.Name, one.Addr = server.Channel, strings.Join(server.Addrs, ",")
	default:
		return p.tableChannels()
	}
	return []client.Channel{one}, nil
}

func (p *connecting) checkCD() error {
	cd := &p.cd
	exits := text(cd.SecurityExit[:]) + text(cd.SendExit[:]) + text(cd.ReceiveExit[:]) + text(cd.MsgExit[:])
	// Python's ibmmq 2.1 writes QuantumSafeRequired four bytes too late, into the padding.
	misplaced := intAt(cd.Bytes(), len(cd.Bytes())/4-1)
	switch {
	case exits != "", cd.SendExitsDefined != 0, cd.ReceiveExitsDefined != 0, cd.MsgExitsDefined != 0:
		return refusal(mqi.MQRC_CD_ERROR, "channel exits are not supported")
	case cd.QuantumSafeRequired != 0, misplaced == 1:
		return refusal(mqi.MQRC_CD_ERROR, "QuantumSafeRequired is not supported")
	case p.peerName != "" && text(cd.SSLCipherSpec[:]) == "":
		return refusal(mqi.MQRC_CD_ERROR, "an SSLPeerName needs an SSLCipherSpec")
	case text(cd.LocalAddress[:]) != "":
		return refusal(mqi.MQRC_CD_ERROR, "LocalAddress is not supported")
	case p.connectionName() != "" && cd.TransportType != mqi.MQXPT_TCP:
		return refusal(mqi.MQRC_CD_ERROR, "TransportType must be MQXPT_TCP")
	case cd.MaxMsgLength < 0, cd.HeartbeatInterval < 0, reconnectWords[cd.DefReconnect] == "":
		return refusal(mqi.MQRC_CD_ERROR, "MaxMsgLength, HeartbeatInterval or DefReconnect is out of range")
	}
	return nil
}

func (p *connecting) tableChannels() ([]client.Channel, error) {
	if p.get("MQCHLLIB") != "" {
		p.setDefault("MQCHLTAB", "AMQCLCHL.TAB")
	}
	_, name := client.TableName(p.get)
	if name = cmp.Or(p.tableURL, name); name == "" {
		return nil, errNoChannel
	}
	if !strings.Contains(name, ":/") {
		name = p.path(strings.TrimPrefix(name, "file:"))
	}
	table, err := client.ReadCCDT(name)
	if err != nil {
		return nil, refusal(mqi.MQRC_CCDT_URL_ERROR, "%w", err)
	}
	channels := table.Matching(p.name)
	if len(channels) == 0 {
		return nil, refusal(mqi.MQRC_Q_MGR_NAME_ERROR, "%s has no channel for queue manager %q", name, p.name)
	}
	for _, c := range channels {
		if c.HasExits {
			return nil, refusal(mqi.MQRC_CHANNEL_CONFIG_ERROR, "%s: channel %s has exits, which are not supported", name, c.Name)
		}
		if strings.TrimSpace(c.PeerName) != "" && c.CipherSpec == "" {
			return nil, refusal(mqi.MQRC_CHANNEL_CONFIG_ERROR, "%s: channel %s has a peer name but no cipher specification", name, c.Name)
		}
	}
	return channels, nil
}

// keys returns the TLS configuration for a definition with a cipher specification. label is the definition's.
func (p *connecting) keys(label string) (*tls.Config, error) {
	if err := p.checkTLS(); err != nil {
		return nil, err
	}
	name := cmp.Or(text(p.sco.KeyRepository[:]), p.get(client.KeysVariable))
	trustAll := p.sco.CertificateValPolicy == mqi.MQ_CERT_VAL_POLICY_NONE ||
		p.sco.CertificateValPolicy == mqi.MQ_CERT_VAL_POLICY_DEFAULT && p.keyword("MQCERTVPOL") == "NONE"
	switch {
	case name == "" && trustAll:
		return &tls.Config{InsecureSkipVerify: true}, nil
	case name == "":
		return nil, refusal(mqi.MQRC_KEY_REPOSITORY_ERROR, "TLS needs a key repository in MQSCO, MQSSLKEYR or mqclient.ini")
	}
	label = cmp.Or(label, text(p.sco.CertificateLabel[:]), p.get("MQCERTLABL"))
	config, err := client.KeyRepository(p.path(name), cmp.Or(p.keysPassword, p.get(client.KeysPassword)), label)
	if err != nil {
		return nil, refusal(mqi.MQRC_KEY_REPOSITORY_ERROR, "%w", err)
	}
	if trustAll {
		config.VerifyConnection = nil
	}
	return config, nil
}

// checkTLS refuses the requirements that the agent cannot meet.
func (p *connecting) checkTLS() error {
	sco := &p.sco
	differs := func(name, off string) bool { return cmp.Or(p.keyword(name), off) != off }
	switch {
	case sco.FipsRequired != mqi.MQSSL_FIPS_NO, differs("MQSSLFIPS", "NO"):
		return refusal(mqi.MQRC_SSL_INITIALIZATION_ERROR, "FIPS mode is not supported")
	case slices.Max(sco.EncryptionPolicySuiteB[:]) > mqi.MQ_SUITE_B_NONE, differs("MQSUITEB", "NONE"):
		return refusal(mqi.MQRC_SUITE_B_ERROR, "Suite B is not supported")
	case sco.AuthInfoRecCount != 0:
		return refusal(mqi.MQRC_AUTH_INFO_REC_COUNT_ERROR, "revocation checks are not supported")
	case text(sco.CryptoHardware[:]) != "", differs("MQSSLCRYP", ""):
		return refusal(mqi.MQRC_CRYPTO_HARDWARE_ERROR, "cryptographic hardware is not supported")
	case sco.KeyResetCount != 0, differs("MQSSLRESET", "0"):
		return refusal(mqi.MQRC_SSL_KEY_RESET_ERROR, "resetting the secret key is not supported")
	case sco.CertificateValPolicy < 0, sco.CertificateValPolicy > mqi.MQ_CERT_VAL_POLICY_NONE:
		return refusal(mqi.MQRC_CERT_VAL_POLICY_ERROR, "unknown CertificateValPolicy %d in the MQSCO", sco.CertificateValPolicy)
	case !slices.Contains([]string{"", "ANY", "RFC5280", "NONE"}, p.keyword("MQCERTVPOL")):
		return refusal(mqi.MQRC_CERT_VAL_POLICY_ERROR, "MQCERTVPOL or CertificateValPolicy is %s, not ANY, RFC5280 or NONE", p.get("MQCERTVPOL"))
	}
	return nil
}
