// Package flowdraw draws a message flow, with its message counts, as an SVG image.
package flowdraw

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// Flow is what is drawn. The JSON names are those of the MQSC attributes.
type Flow struct {
	Name   string `json:"flow"`
	Status string `json:"status"`
	Nodes  []Node `json:"-"`
	Wires  []Wire `json:"-"`
}

// Node is an FNODE with its counts.
type Node struct {
	Name        string `json:"fnode"`
	Type        string `json:"ntype"`
	Description string `json:"descr"`
	Queue       string `json:"qname"`
	Module      string `json:"module"`
	Aggregate   string `json:"aggrname"`
	Folder      string `json:"folder"`
	Label       string `json:"label"`
	URL         string `json:"url"`
	Interval    int64  `json:"interval"`
	Messages    int64  `json:"msgs"`
	Exceptions  int64  `json:"excs"`
	CallErrors  int64  `json:"callerrs"` // of an HTTPREQ node

	Aggregations *Aggregations `json:"-"` // of an AGGREPLY node
}

// Aggregations are the counts of an aggregate name.
type Aggregations struct {
	Name     string `json:"aggrname"`
	Open     int64  `json:"open"`
	Awaited  int64  `json:"pending"`
	TimedOut int64  `json:"timedout"`
}

// Wire is an FWIRE with its count.
type Wire struct {
	From         string `json:"from"`
	FromTerminal string `json:"fterm"`
	To           string `json:"to"`
	ToTerminal   string `json:"tterm"`
	Messages     int64  `json:"msgs"`
}

// Display runs a DISPLAY command and returns the parameters of each object, as runCommandJSON does. No match is not an error.
type Display func(mqsc.JSONCommand) ([]json.RawMessage, error)

// Load reads a flow's definition and current counts.
func Load(display Display, name string) (*Flow, error) {
	flows, err := query[Flow](display, "flstatus", name, "type", "flow")
	if err != nil {
		return nil, err
	}
	if len(flows) != 1 || flows[0].Name != name {
		return nil, fmt.Errorf("%w: %s", ErrNoFlow, name)
	}
	f := &flows[0]
	if f.Nodes, err = query[Node](display, "fnode", "*", "flow", name); err != nil {
		return nil, err
	}
	if f.Wires, err = query[Wire](display, "flstatus", name, "type", "wire"); err != nil {
		return nil, err
	}
	counts, err := query[Node](display, "flstatus", name, "type", "node")
	byName := map[string]Node{}
	for _, n := range counts {
		byName[n.Name] = n
	}
	for i, n := range f.Nodes {
		counted := byName[n.Name]
		f.Nodes[i].Messages, f.Nodes[i].Exceptions, f.Nodes[i].CallErrors = counted.Messages, counted.Exceptions, counted.CallErrors
		if n.Type == "AGGREPLY" && err == nil {
			f.Nodes[i].Aggregations = loadAggregations(display, n.Aggregate)
		}
	}
	return f, err
}

// loadAggregations adds up the counts under every QPREFIX. It returns nil if they are not available; the flow can be drawn without.
func loadAggregations(display Display, name string) *Aggregations {
	rows, err := query[Aggregations](display, "aggrstatus", "*", "type", "summary")
	if err != nil {
		return nil
	}
	total := &Aggregations{Name: name}
	for _, row := range rows {
		if row.Name == name {
			total.Open += row.Open
			total.Awaited += row.Awaited
			total.TimedOut += row.TimedOut
		}
	}
	return total
}

// ErrNoFlow is returned by Load for a flow that is not defined.
var ErrNoFlow = errors.New("flow not found")

func query[T any](display Display, object, name, key, value string) ([]T, error) {
	rows, err := display(mqsc.JSONCommand{Command: "display", Qualifier: object, Name: name,
		Parameters: map[string]any{key: value}, ResponseParameters: []string{"all"}})
	out := make([]T, len(rows))
	for i := 0; i < len(rows) && err == nil; i++ {
		err = json.Unmarshal(rows[i], &out[i])
	}
	return out, err
}
