package unapplied

import (
	"cmp"
	"maps"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// readAtConnect are the attributes of SVRCONN, AMQP and MQTT channels that a connection keeps.
var readAtConnect = []string{"AMQPKA", "CERTLABL", "DISCINT", "HBINT", "JAASCFG", "MAXMSGL", "MCAUSER", "PROTOCOL", "RCVEXIT", "SCYEXIT",
	"SENDEXIT", "SHARECNV", "SSLCAUTH", "SSLCIPH", "SSLPEER", "TMPMODEL", "TMPQPRFX", "TPROOT", "USECLTID"}

// Clients counts the connections of clients by the definition of their channel, so that a comparison need not visit each.
// The zero value is ready to use, and a nil one counts nothing.
type Clients struct {
	mu   invariants.Mutex
	open map[*objdef.Def]int
}

// Add counts a connection until the caller calls remove. channel is nil if it has just been deleted.
func (c *Clients) Add(channel *objdef.Def) (remove func()) {
	if c == nil || channel == nil {
		return func() {}
	}
	c.count(channel, 1)
	return func() { c.count(channel, -1) }
}

func (c *Clients) count(channel *objdef.Def, n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open == nil {
		c.open = map[*objdef.Def]int{}
	}
	c.open[channel] += n
	if c.open[channel] == 0 {
		delete(c.open, channel)
	}
}

// Running is a Source.
func (c *Clients) Running(catalog *Catalog) (runs []Run) {
	c.mu.Lock()
	open := maps.Clone(c.open)
	c.mu.Unlock()
	for d, n := range open {
		runs = append(runs, catalog.InstancesOf(d, readAtConnect, n))
	}
	slices.SortFunc(runs, func(a, b Run) int { return cmp.Compare(a.Key.Name, b.Key.Name) })
	return runs
}
