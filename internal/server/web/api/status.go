package api

import "time"

// Status is what qmgrd status --json shows.
type Status struct {
	Name      string     `json:"name"`
	Status    string     `json:"status"`
	PID       int        `json:"pid"`
	Socket    string     `json:"socket"`
	Listeners []Listener `json:"listeners"`
	HTTP      string     `json:"http"`
	Console   string     `json:"console,omitempty"`  // its URL
	Warnings  []string   `json:"warnings,omitempty"` // what should run and does not
	Awaited   []string   `json:"awaited,omitempty"`  // the warnings that say what holds up a quiesce

	AMQPPorts int `json:"amqpPorts,omitempty"` // the AMQP channels that are listening
	MQTTPorts int `json:"mqttPorts,omitempty"` // likewise

	Instances []Instance `json:"instances,omitempty"` // only if a standby is permitted
	NativeHA  *NativeHA  `json:"nativeHA,omitempty"`  // only if the queue manager is replicated

	Version string `json:"version,omitempty"` // the release that runs

	// New fields come last, because scripts match the order of the others.
	Ports        []Port        `json:"ports,omitempty"` // apart from Listeners and HTTP
	Certificates []Certificate `json:"certificates,omitempty"`
}

// Port is an open port.
type Port struct {
	Type    string `json:"type"` // AMQP, MQTT, Metrics, Replica, Recovery or Group
	Channel string `json:"channel,omitempty"`
	Address string `json:"address"`
}

// AddPort adds a port, unless its address is blank.
func (s *Status) AddPort(portType, address string) {
	if address != "" {
		s.Ports = append(s.Ports, Port{Type: portType, Address: address})
	}
}

// Certificate is one that the queue manager presents.
type Certificate struct {
	Label   string    `json:"label"`
	Default bool      `json:"default"` // channels without a CERTLABL present it
	Subject string    `json:"subject"`
	Issuer  string    `json:"issuer"`
	Names   []string  `json:"names"` // its host names and addresses
	Expires time.Time `json:"expires"`
}

// Instance is a process of a multi-instance queue manager.
type Instance struct {
	Host string `json:"host"`
	PID  int    `json:"pid"`
	Mode string `json:"mode"` // Active or Standby
}

// Listener is a bound port.
type Listener struct {
	Name    string `json:"name"`
	Address string `json:"address"`
}
