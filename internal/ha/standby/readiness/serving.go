package readiness

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
)

// maxServingLen keeps a report within the frames of the replication protocol.
const maxServingLen = 4 << 10

// Serving is what a running queue manager uses on its machine. A waiting instance cannot read the definitions, so it is told.
// It has only what works there.
type Serving struct {
	Host string   `json:"host"`
	Held []string `json:"held,omitempty"` // the port numbers that it will release

	Listeners []Listener `json:"listeners,omitempty"` // that start with the queue manager
	Services  []Named    `json:"services,omitempty"`  // that do so, with the absolute path in STARTCMD
	Keys      Keys       `json:"keys,omitzero"`

	SecretUsers bool `json:"secretUsers,omitempty"` // it has users from a mounted secret
	DiskFull    bool `json:"diskFull,omitempty"`
}

// Listener is a LISTENER object, or a CHANNEL of type AMQP or MQTT.
type Listener struct {
	Object string `json:"object"`
	Name   string `json:"name"`
	Host   string `json:"host,omitempty"`
	Port   string `json:"port"`
}

// Named is the value of an object's attribute.
type Named struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// Keys describes the key repository.
type Keys struct {
	Place    string `json:"place,omitempty"`    // SSLKEYR
	InHome   bool   `json:"inHome,omitempty"`   // Place is relative to the queue manager's directory
	Label    string `json:"label,omitempty"`    // CERTLABL
	Password string `json:"password,omitempty"` // KEYRPWD, as it is stored
	// ScriptPassword is the plaintext KEYRPWD of a local start-up script, which replaces Password.
	ScriptPassword string `json:"-"`

	Loaded      bool    `json:"loaded,omitempty"`      // it has at least trusted certificates
	Certificate bool    `json:"certificate,omitempty"` // and a private key
	Channels    []Named `json:"channels,omitempty"`    // one for each CERTLABL in use
}

func (k Keys) equal(other Keys) bool { return reflect.DeepEqual(k, other) }

// PortOf returns the port of host:port.
func PortOf(address string) string { return address[strings.LastIndex(address, ":")+1:] }

func (s *Serving) holds(host, address string) bool {
	return s.Host == host && slices.Contains(s.Held, PortOf(address))
}

// Shortened leaves out what exceeds the limit on the size. That is then not checked.
func (s Serving) Shortened() *Serving {
	for {
		text, _ := json.Marshal(s) // plain data cannot fail
		switch longest := max(len(s.Services), len(s.Keys.Channels), len(s.Listeners)); {
		case len(text) <= maxServingLen:
			return &s
		case longest == 0:
			return nil
		default:
			keep := longest * 3 / 4
			s.Services, s.Keys.Channels, s.Listeners = first(s.Services, keep), first(s.Keys.Channels, keep), first(s.Listeners, keep)
		}
	}
}

func first[T any](list []T, n int) []T { return list[:min(len(list), n)] }
