package portchannel

import (
	"cmp"
	"iter"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/hosted"
)

// StatusRows returns the rows for DISPLAY CHSTATUS: one for each channel or, with CLIENTID or CONNAME, for each client.
func (s *Set) StatusRows(r *executor.Request) iter.Seq[map[string]string] {
	c := r.Command()
	if c.Has("SAVED") || !objdef.Blank(command.ParamOf(c, "XMITQ")) {
		return func(func(map[string]string) bool) {}
	}
	id, host := command.ParamOf(c, "CLIENTID"), strings.TrimSpace(command.ParamOf(c, "CONNAME"))
	channels := slices.DeleteFunc(s.allChannels(), func(ch *Channel) bool {
		return !Matches(c.Name, ch.Name) || len(r.List(ch.Name, objdef.ClassChannel)) == 0
	})
	absent := func(func(map[string]string) bool) {}
	if id != "" && host == "" && s.protocol.Absent != nil {
		absent = s.protocol.Absent(r, id)
	}
	return func(yield func(map[string]string) bool) {
		for _, ch := range channels {
			if more := s.yieldRows(ch, id, host, yield); !more {
				return
			}
		}
		absent(yield)
	}
}

func (s *Set) yieldRows(ch *Channel, id, host string, yield func(map[string]string) bool) (more bool) {
	d, clients := s.definition(ch.Name), s.loggedIn(ch)
	switch {
	case d == nil:
		return true
	case id == "" && host == "":
		return yield(s.describe(s.channelRow(ch, d, len(clients)), d, nil))
	}
	slices.SortFunc(clients, func(a, b *Socket) int {
		return cmp.Or(strings.Compare(a.ClientID, b.ClientID), a.Started.Compare(b.Started))
	})
	for _, c := range clients {
		if c.matches(id, host) && !yield(s.describe(s.clientRow(ch, c), d, c)) {
			return false
		}
	}
	return true
}

// loggedIn returns the connections that have logged in.
func (s *Set) loggedIn(ch *Channel) (list []*Socket) {
	for c := range s.clientsOf(ch) {
		if c.LoggedIn() {
			list = append(list, c)
		}
	}
	return list
}

func (s *Set) describe(row map[string]string, d *objdef.Def, c *Socket) map[string]string {
	if s.protocol.Describe != nil {
		s.protocol.Describe(row, d, c)
	}
	return row
}

func decimal(n int64) string { return strconv.FormatInt(n, 10) }

func (s *Set) channelRow(ch *Channel, d *objdef.Def, connections int) map[string]string {
	row := map[string]string{"CHANNEL": ch.Name, "CHLTYPE": s.Type(), "CURRENT": "YES", "STATUS": "STOPPED", "PORT": d.Get("PORT"),
		"CONNECTIONS": strconv.Itoa(connections), "USECLTID": d.Get("USECLTID"), "MSGRCVD": decimal(ch.Received.Load()),
		"MSGSNT": decimal(ch.Sent.Load())}
	if p := s.portOf(ch.Name); p != nil {
		row["LOCLADDR"], row["PORT"], _ = net.SplitHostPort(p.addr)
		row["STATUS"], row["CHSTADA"], row["CHSTATI"] = "RUNNING", objdef.DateOrBlank(p.started), objdef.TimeOrBlank(p.started)
	}
	return row
}

func (s *Set) clientRow(ch *Channel, c *Socket) map[string]string {
	var last time.Time
	if seconds := c.lastMessage.Load(); seconds != 0 {
		last = time.Unix(seconds, 0).In(c.Started.Location())
	}
	return map[string]string{"CHANNEL": ch.Name, "CHLTYPE": s.Type(), "CURRENT": "YES", "STATUS": "RUNNING", "CLIENTID": c.ClientID,
		"CONNAME": c.Host, "MCAUSER": c.User.User, "CHSTADA": objdef.DateOrBlank(c.Started), "CHSTATI": objdef.TimeOrBlank(c.Started),
		"MSGRCVD": decimal(c.received.Load()), "MSGSNT": decimal(c.sent.Load()),
		"LSTMSGDA": objdef.DateOrBlank(last), "LSTMSGTI": objdef.TimeOrBlank(last)}
}

func (s *Socket) noteMessages(n int) {
	if n > 0 {
		s.lastMessage.Store(s.clock.Now().Unix())
	}
}

// Client returns the protocol's side of the connection.
func (s *Socket) Client() Client { return s.client }

// matches applies a command's CLIENTID and CONNAME, either of which may be blank.
func (s *Socket) matches(clientID, host string) bool {
	return (clientID == "" || s.LoggedIn() && Matches(clientID, s.ClientID)) && (Matches(host, s.Host) || executor.SameHost(host, s.Host))
}

// Traffic calls fn with the STATUS of each channel that has one, and the number of messages that it has received and sent.
func (s *Set) Traffic(fn func(channel, status string, messages int64)) {
	for _, ch := range s.allChannels() {
		status := "STOPPED"
		if s.IsListening(ch.Name) {
			status = "RUNNING"
		}
		if s.definition(ch.Name) != nil {
			fn(ch.Name, status, ch.Received.Load()+ch.Sent.Load())
		}
	}
}

// Findings reports the channels that could not open their ports. Only an administrator sees the error.
func (s *Set) Findings(admin bool) (list []diagnosis.Finding) {
	for _, ch := range s.allChannels() {
		var failure error
		s.locked(func() { failure = ch.failure })
		if failure == nil {
			continue
		}
		cause, next := "qmgrd log has the cause", "check PORT and LOCLADDR, then run START CHANNEL"
		if admin {
			cause = failure.Error()
		}
		if s.unboundReason(ch) != "" {
			next = "it is tried again every " + hosted.RetryInterval.String()
		}
		list = append(list, diagnosis.Finding{Severe: true, Kind: "channel", Name: ch.Name, Problem: diagnosis.NotListening,
			Cause: cause + "; " + next})
	}
	return list
}

// Samples emits the channels' metrics.
func (s *Set) Samples(emit func(obs.Sample)) {
	for _, ch := range s.allChannels() {
		sample := func(name, help string, value int64) {
			emit(obs.Sample{Name: strings.Replace(name, "TYPE", strings.ToLower(s.Type()), 1), Help: strings.Replace(help, "TYPE", s.Type(), 1),
				Counter: strings.HasSuffix(name, "_total"), Labels: []string{"qmgr", "channel"}, Values: []string{s.qm.Name(), ch.Name},
				Value: float64(value)})
		}
		var listening int64
		if s.portOf(ch.Name) != nil {
			listening = 1
		}
		sample("qmgrd_TYPE_listening", "1 if the TYPE channel is running.", listening)
		sample("qmgrd_TYPE_connections", "TYPE clients that are connected.", int64(len(s.loggedIn(ch))))
		sample("qmgrd_TYPE_messages_received_total", "Messages put by TYPE clients.", ch.Received.Load())
		sample("qmgrd_TYPE_messages_sent_total", "Messages sent to TYPE clients, including redeliveries.", ch.Sent.Load())
		sample("qmgrd_TYPE_messages_rejected_total", "Messages from TYPE clients that could not be put.", ch.Rejected.Load())
	}
}
