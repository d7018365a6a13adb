package config

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth/token"
	"github.com/qmgrd/qmgrd/internal/base/hostport"
	"github.com/qmgrd/qmgrd/internal/daemon/nativeha"
	"github.com/qmgrd/qmgrd/internal/network/channel"
	"github.com/qmgrd/qmgrd/internal/network/cluster"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
	"github.com/qmgrd/qmgrd/internal/wire/mqtt/websocket"
)

// Config is qm.ini. Flags of qmgrd start win over it.
type Config struct {
	AdminGroup    string            // AdminSocket: Group — its members are administrators and may open the socket
	SegmentSize   int64             // Log: SegmentSize
	MemoryLimit   int64             // Store: MemoryLimit — of nonpersistent messages held in memory
	ErrorLogSize  int64             // ErrorLog: MaxSize — bytes of AMQERR01.LOG
	HeapLimit     int64             // Process: HeapLimit — soft limit of the Go heap, 0 = none
	NoMemoryAlarm bool              // Process: MemoryAlarm=NO
	LowLatency    bool              // Process: LowLatency=YES — no processor sleeps while clients send much
	Rehearsal     bool              // Process: Rehearsal=YES
	Inserts       map[string]string // Variables: any key, AutoCluster: ClusterName — values of +WORD+ in commands
	Warnings      []string
	Misencoded    []string // those of the Warnings that come from EncodingWarning

	AutoCluster cluster.AutoCluster
	NativeHA    nativeha.Config

	History history.Settings

	Collector string // OpenTelemetry: Endpoint

	WebSocketOrigins websocket.Origins // MQTT: WebSocketOrigins

	GracePeriod time.Duration // MQ_GRACE_PERIOD

	LockHeartbeat time.Duration // TuningParameters: FileLockHeartBeatLen; 0 is the default

	MQSCConfig, IniConfig string // AutoConfig: a file or directory that is applied at each start

	// Channels: MaxChannels and MaxActiveChannels — instances of client channels; 0: no limit but of descriptors
	MaxChannels, MaxActiveChannels int64
	Channels                       channel.Config // the keys for message channels

	NoFlowControl bool // Tuning: ProducerFlowControl=NO
	NoFastPaths   bool // Tuning: FastPaths=NO

	PlainPasswords  bool   // Security: PlainPasswords=YES — clients elsewhere may send passwords without TLS
	KeyPasswordFile string // SSL: KeyPasswordFile — holds the password of the PKCS#12 key repository
	ClientCAFile    string // HTTPS: ClientCAFile — the issuers of the certificates that log users in
	HTTPSAddress    string // HTTPS: Address — the default of --http

	CredentialsDir string // Flows: CredentialsDirectory — has the files that CREDS names

	PasswordSocket       string // Security: the socket of saslauthd
	PasswordSocketAdmins bool   // Security: it also admits administrators

	FailOpen      bool           // Security: FailClosed=NO
	Issuers       []token.Issuer // the JWKS stanzas
	AnyKeyUsage   bool           // SSL: RFC5280EKUChecks=FALSE
	HTTPSKeyStore string         // SSL: HTTPSKeyStore — the certificates that identify their endpoints
	Protections   Protections

	needless []string // Stanza.Key, while the files are read
}

// addInsert notes the value of an insert.
func (c *Config) addInsert(word, v string) {
	if c.Inserts == nil {
		c.Inserts = map[string]string{}
	}
	c.Inserts[strings.ToUpper(word)] = v
}

// iniKeys is every key there is: where it goes and how it is read.
var iniKeys = map[string]func(c *Config, v string) error{
	"adminsocket.group": func(c *Config, v string) error { c.AdminGroup = v; return nil },

	"autocluster.clustername":        func(c *Config, v string) error { c.AutoCluster.Name = v; c.addInsert("AUTOCL", v); return nil },
	"autocluster.type":               setAutoClusterType,
	"autocluster.balanceinterval":    secondsKey(func(c *Config) *time.Duration { return &c.AutoCluster.BalanceInterval }, 3600),
	"autocluster.repository1name":    func(c *Config, v string) error { c.AutoCluster.Repositories[0].Name = v; return nil },
	"autocluster.repository1conname": func(c *Config, v string) error { c.AutoCluster.Repositories[0].ConnName = v; return nil },
	"autocluster.repository2name":    func(c *Config, v string) error { c.AutoCluster.Repositories[1].Name = v; return nil },
	"autocluster.repository2conname": func(c *Config, v string) error { c.AutoCluster.Repositories[1].ConnName = v; return nil },

	"security.failclosed":        offKey(func(c *Config) *bool { return &c.FailOpen }),
	"security.plainpasswords":    setPlainPasswords,
	"channels.maxchannels":       sizeKey(func(c *Config) *int64 { return &c.MaxChannels }, 1, 65535),
	"channels.maxactivechannels": sizeKey(func(c *Config) *int64 { return &c.MaxActiveChannels }, 1, 65535),

	"security.passwordsocket":       setPasswordSocket,
	"security.passwordsocketadmins": yesNoKey(func(c *Config) *bool { return &c.PasswordSocketAdmins }),

	"autoconfig.mqscconfig":     func(c *Config, v string) error { c.MQSCConfig = v; return nil },
	"autoconfig.iniconfig":      func(c *Config, v string) error { c.IniConfig = v; return nil },
	"channels.adoptnewmca":      wordListKey(func(c *Config) *[]string { return &c.Channels.Adopt }, "ALL NO SDR SVR RCVR RQSTR CLUSRCVR FASTPATH"),
	"channels.adoptnewmcacheck": wordListKey(func(c *Config) *[]string { return &c.Channels.AdoptCheck }, "ALL QM NAME ADDRESS"),
	"channels.limitfastbatches": yesNoKey(func(c *Config) *bool { return &c.Channels.LimitFastBatches }),
	"channels.foreignpartners":  yesNoKey(func(c *Config) *bool { return &c.Channels.ForeignPartners }),

	"flows.credentialsdirectory": func(c *Config, v string) error { c.CredentialsDir = v; return nil },

	"history.enabled": offKey(func(c *Config) *bool { return &c.History.Off }),
	"history.size":    sizeKey(func(c *Config) *int64 { return &c.History.Size }, 4<<20, 4<<30),
	"history.queues":  setHistoryQueues,
	"history.topics":  setHistoryTopics,

	"https.address":       func(c *Config, v string) error { c.HTTPSAddress = hostport.Normalize(v); return nil },
	"https.clientcafile":  func(c *Config, v string) error { c.ClientCAFile = v; return nil },
	"ssl.keypasswordfile": func(c *Config, v string) error { c.KeyPasswordFile = v; return nil },

	"mqtt.websocketorigins": func(c *Config, v string) (err error) { c.WebSocketOrigins, err = websocket.ParseOrigins(v); return err },

	"opentelemetry.endpoint": func(c *Config, v string) error { c.Collector = v; return nil },

	"log.segmentsize":   sizeKey(func(c *Config) *int64 { return &c.SegmentSize }, 1<<20, 4<<30),
	"store.memorylimit": sizeKey(func(c *Config) *int64 { return &c.MemoryLimit }, 1<<20, 1<<40),
	"errorlog.maxsize":  sizeKey(func(c *Config) *int64 { return &c.ErrorLogSize }, 64<<10, 4<<30),
	"process.heaplimit": sizeKey(func(c *Config) *int64 { return &c.HeapLimit }, 32<<20, 1<<44),

	"tuning.producerflowcontrol": offKey(func(c *Config) *bool { return &c.NoFlowControl }),
	"tuning.fastpaths":           offKey(func(c *Config) *bool { return &c.NoFastPaths }),

	"tuningparameters.filelockheartbeatlen": secondsKey(func(c *Config) *time.Duration { return &c.LockHeartbeat }, 60),

	"process.lowlatency":  yesNoKey(func(c *Config) *bool { return &c.LowLatency }),
	"process.memoryalarm": offKey(func(c *Config) *bool { return &c.NoMemoryAlarm }),
	"process.rehearsal":   yesNoKey(func(c *Config) *bool { return &c.Rehearsal }),

	"nativeharecoverygroup.loglimit": sizeKey(func(c *Config) *int64 { return &c.NativeHA.LogLimit }, 1<<20, 1<<40),
}

func yesNoKey(field func(*Config) *bool) func(*Config, string) error {
	return func(c *Config, v string) error {
		switch strings.ToUpper(v) {
		case "YES", "NO":
			*field(c) = strings.EqualFold(v, "YES")
			return nil
		}
		return fmt.Errorf("%q: use YES or NO", v)
	}
}

// offKey reads a switch that is on by default into a field that is true for NO.
func offKey(field func(*Config) *bool) func(*Config, string) error {
	return func(c *Config, v string) error {
		err := yesNoKey(field)(c, v)
		*field(c) = !*field(c)
		return err
	}
}

func sizeKey(field func(*Config) *int64, min, max int64) func(*Config, string) error {
	return func(c *Config, v string) error {
		n, err := ParseSize(v)
		if err != nil {
			return err
		}
		if n < min || n > max {
			return fmt.Errorf("%d is out of range, allowed are %d to %d", n, min, max)
		}
		*field(c) = n
		return nil
	}
}

// ParseSize reads a number of bytes with an optional K, M or G, which B or iB may follow.
func ParseSize(v string) (int64, error) {
	digits, shift := v, 0
	for i, unit := range []string{"K", "M", "G"} {
		if number, rest, ok := strings.Cut(strings.ToUpper(v), unit); ok && (rest == "" || rest == "B" || rest == "IB") {
			digits, shift = number, 10*(i+1)
		}
	}
	n, err := strconv.ParseInt(strings.TrimSpace(digits), 10, 64)
	if err != nil || n < 0 || n > 1<<62>>shift {
		return 0, fmt.Errorf("%q is not a number, or a size such as 64M", v)
	}
	return n << shift, nil
}

// Initial is what qm.ini says after qmgrd create. Remarks have lines of their own, so that a key can be uncommented.
const Initial = `# Queue manager %s: qmgrd reads this file at startup. Sizes accept K, M or G. All keys are optional.

#AdminSocket:
#   ; members of this group administer the queue manager through admin.sock
#   Group=mqm

#Log:
#   ; size of one log segment
#   SegmentSize=64M

#Store:
#   ; memory for nonpersistent messages; above it they spill to disk
#   MemoryLimit=64M

#ErrorLog:
#   ; size at which errors/AMQERR01.LOG is rotated
#   MaxSize=32M

#History:
#   ; NO: keep no history of messages, depths and rates (qmgrd history)
#   Enabled=YES
#   ; disk space for the history of messages
#   Size=64M
#   ; queues and topic strings whose nonpersistent messages are recorded too, such as APP.* and prices/#
#   Queues=
#   Topics=

Channels:
#   ; YES: a broken link loses at most 50 NPMSPEED(FAST) messages, whatever BATCHSZ is
    LimitFastBatches=YES
#   ; maximum number of channel instances
#   MaxChannels=2000
#   MaxActiveChannels=2000
#   ; channel types whose stale instance is replaced by a new connection, or NO
#   AdoptNewMCA=ALL
#   ; YES: try message channels to products other than qmgrd (untested)
#   ForeignPartners=NO

#Security:
#   ; YES: remote clients may send plaintext passwords without TLS
#   PlainPasswords=NO
#   ; socket of saslauthd, which checks the passwords of operating system users
#   PasswordSocket=/run/saslauthd/mux

#HTTPS:
#   ; host:port of the REST API, metrics and web console (start --http)
#   Address=
#   ; file with the CAs whose client certificates log users in
#   ClientCAFile=

#MQTT:
#   ; origins of the web pages that may use MQTT over WebSockets, such as https://a.example.com, https://b.example.com
#   WebSocketOrigins=

#SSL:
#   ; file that holds the password of the PKCS#12 key repository
#   KeyPasswordFile=

#Tuning:
#   ; NO: never delay a producer for consumers that have fallen behind
#   ProducerFlowControl=YES
#   ; NO: no direct handoff, batching or group-commit delay
#   FastPaths=YES

#Process:
#   ; soft heap limit; garbage collection runs more often near it
#   HeapLimit=512M
#   ; NO: run up to the memory limit, where the system kills the queue manager
#   MemoryAlarm=YES
#   ; YES: keep CPUs out of idle states under heavy client traffic (start --low-latency)
#   LowLatency=NO
`

// FileName is the name of the file in a queue manager's directory.
const FileName = "qm.ini"

// wordListKey reads a qm.ini value that lists some of the allowed words. Another word is only a warning, because
// files that the first release accepted can have one, such as AdoptNewMCA=YES.
func wordListKey(field func(*Config) *[]string, allowed string) func(*Config, string) error {
	return func(c *Config, v string) error {
		words := strings.Fields(strings.ReplaceAll(strings.ToUpper(v), ",", " "))
		for _, w := range words {
			if !slices.Contains(strings.Fields(allowed), w) {
				c.Warnings = append(c.Warnings, fmt.Sprintf("the AdoptNewMCA or AdoptNewMCACheck value %q is ignored: use one or more of %s", v, allowed))
				return nil
			}
		}
		*field(c) = words
		return nil
	}
}

func setHistoryQueues(c *Config, v string) error {
	c.History.Queues = strings.Fields(strings.ReplaceAll(v, ",", " "))
	for _, pattern := range c.History.Queues {
		if err := trace.CheckPattern(pattern); err != nil {
			return fmt.Errorf("%q: %w", pattern, err)
		}
	}
	return nil
}

func setHistoryTopics(c *Config, v string) error {
	c.History.Topics = nil
	for topic := range strings.SplitSeq(v, ",") {
		if topic = strings.TrimSpace(topic); topic == "" {
			continue
		}
		filter, err := pubsub.ParseFilter(topic, pubsub.SchemeTopic)
		if err != nil {
			return fmt.Errorf("%q: %w", topic, err)
		}
		c.History.Topics = append(c.History.Topics, filter)
	}
	return nil
}

func setAutoClusterType(c *Config, v string) error {
	if c.AutoCluster.Uniform = strings.EqualFold(v, "Uniform"); !c.AutoCluster.Uniform {
		return fmt.Errorf("%q: use Uniform", v)
	}
	return nil
}

func secondsKey(field func(*Config) *time.Duration, most int) func(*Config, string) error {
	return func(c *Config, v string) error {
		seconds, err := strconv.Atoi(v)
		if err != nil || seconds < 1 || seconds > most {
			return fmt.Errorf("%q: use a number of seconds from 1 to %d", v, most)
		}
		*field(c) = time.Duration(seconds) * time.Second
		return nil
	}
}

func init() {
	for key, set := range nativeha.Keys {
		iniKeys[key] = func(c *Config, v string) error { return set(&c.NativeHA, v) }
	}
}
