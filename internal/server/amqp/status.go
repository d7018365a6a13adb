package amqp

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// StatusRows returns the rows for DISPLAY CHSTATUS: one for each channel or, with CLIENTID or CONNAME, for each client.
func (e *Engine) StatusRows(r *executor.Request) (rows []map[string]string) {
	c := r.Command()
	if c.Has("SAVED") || !objdef.Blank(command.ParamOf(c, "XMITQ")) {
		return nil
	}
	id, host := command.ParamOf(c, "CLIENTID"), strings.TrimSpace(command.ParamOf(c, "CONNAME"))
	for _, ch := range e.allChannels() {
		d := e.definition(ch.name)
		if d == nil || !matches(c.Name, ch.name) || len(r.List(ch.name, objdef.ClassChannel)) == 0 {
			continue
		}
		clients := e.clientsOf(ch)
		if id == "" && host == "" {
			rows = append(rows, e.channelRow(ch, d, len(clients)))
			continue
		}
		for _, client := range clients {
			if client.matches(id, host) {
				rows = append(rows, client.statusRow())
			}
		}
	}
	return rows
}

// clientsOf returns the connections that have logged in, by client id and age.
func (e *Engine) clientsOf(ch *channel) []*conn {
	list := slices.DeleteFunc(e.connsOf(ch), func(c *conn) bool { return !c.loggedIn.Load() })
	slices.SortFunc(list, func(a, b *conn) int {
		return cmp.Or(strings.Compare(a.clientID, b.clientID), a.started.Compare(b.started))
	})
	return list
}

func decimal(n int64) string { return strconv.FormatInt(n, 10) }

func (e *Engine) channelRow(ch *channel, d *objdef.Def, connections int) map[string]string {
	row := map[string]string{"CHANNEL": ch.name, "CHLTYPE": channelType, "CURRENT": "YES", "STATUS": "STOPPED", "PORT": d.Get("PORT"),
		"CONNECTIONS": strconv.Itoa(connections), "AMQPKA": decimal(idleTimeout(d).Milliseconds()), "TPROOT": d.Get("TPROOT"),
		"USECLTID": d.Get("USECLTID"), "MSGRCVD": decimal(ch.received.Load()), "MSGSNT": decimal(ch.sent.Load())}
	if p := e.portOf(ch.name); p != nil {
		row["LOCLADDR"], row["PORT"], _ = net.SplitHostPort(p.addr)
		row["STATUS"], row["CHSTADA"], row["CHSTATI"] = "RUNNING", objdef.DateOrBlank(p.started), objdef.TimeOrBlank(p.started)
	}
	return row
}

func (c *conn) statusRow() map[string]string {
	return map[string]string{"CHANNEL": c.ch.name, "CHLTYPE": channelType, "CURRENT": "YES", "STATUS": "RUNNING", "CLIENTID": c.clientID,
		"CONNAME": c.host, "MCAUSER": c.user.User, "AMQPKA": decimal(c.idle.Milliseconds()), "CHSTADA": objdef.DateOrBlank(c.started),
		"CHSTATI": objdef.TimeOrBlank(c.started), "MSGRCVD": decimal(c.received.Load()), "MSGSNT": decimal(c.sent.Load())}
}

// matches applies a command's CLIENTID and CONNAME, either of which may be blank.
func (c *conn) matches(clientID, host string) bool {
	return (clientID == "" || c.loggedIn.Load() && matches(clientID, c.clientID)) && (matches(host, c.host) || executor.SameHost(host, c.host))
}

// Samples emits the channels' metrics.
func (e *Engine) Samples(emit func(obs.Sample)) {
	for _, ch := range e.allChannels() {
		sample := func(name, help string, value int64) {
			emit(obs.Sample{Name: name, Help: help, Counter: strings.HasSuffix(name, "_total"), Labels: []string{"qmgr", "channel"},
				Values: []string{e.qm.Name(), ch.name}, Value: float64(value)})
		}
		var listening int64
		if e.portOf(ch.name) != nil {
			listening = 1
		}
		sample("qmgrd_amqp_listening", "1 if the AMQP channel is running.", listening)
		sample("qmgrd_amqp_connections", "AMQP clients that are connected.", int64(len(e.clientsOf(ch))))
		sample("qmgrd_amqp_messages_received_total", "Messages put by AMQP clients.", ch.received.Load())
		sample("qmgrd_amqp_messages_sent_total", "Messages sent to AMQP clients, including redeliveries.", ch.sent.Load())
		sample("qmgrd_amqp_messages_rejected_total", "Messages from AMQP clients that could not be put.", ch.rejected.Load())
	}
}
