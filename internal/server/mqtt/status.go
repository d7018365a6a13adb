package mqtt

import (
	"cmp"
	"iter"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"unicode"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/base/textwrap"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/server/portchannel"
)

// maxShownUser limits CLNTUSER, in bytes, because each connection keeps it.
const maxShownUser = 256

// sessionStatus repeats what DISPLAY CHSTATUS needs of a session, whose own fields belong to the attached connection.
type sessionStatus struct {
	unreleased, flights atomic.Int32
	inbox               atomic.Pointer[string]
}

func (s *session) showFlights() { s.shown.flights.Store(int32(len(s.flights))) }

func (s *session) showInbox(name string) { s.shown.inbox.Store(&name) }

// shownUser returns a copy of a client's user name that is safe to display.
func shownUser(name string) string {
	name = textwrap.Clip(name, maxShownUser)
	return strings.Clone(strings.Join(strings.FieldsFunc(name, unicode.IsControl), " "))
}

// describe adds MQTT's attributes to the status of a connected client.
func describe(row map[string]string, _ *objdef.Def, socket *portchannel.Socket) {
	if socket == nil {
		return
	}
	c := socket.Client().(*conn)
	row["CLNTUSER"], row["KAINT"], row["PROTOCOL"] = c.sentUser, strconv.FormatInt(c.Idle.Milliseconds(), 10), protocolOf(c.version)
	row["CHLSDATE"], row["CHLSTIME"], row["LMSGDATE"], row["LMSGTIME"] = row["CHSTADA"], row["CHSTATI"], row["LSTMSGDA"], row["LSTMSGTI"]
	c.session.describe(row)
}

func (s *session) describe(row map[string]string) {
	pending := 0
	if name := s.shown.inbox.Load(); name != nil {
		if o := s.e.qm.Lookup(objdef.ClassQueue, *name); o != nil && o.Queue != nil {
			pending = o.Queue.Use().Depth
		}
	}
	row["PENDING"] = strconv.Itoa(pending)
	row["INDOUBTIN"], row["INDOUBTOUT"] = strconv.Itoa(int(s.shown.unreleased.Load())), strconv.Itoa(int(s.shown.flights.Load()))
}

// asksForAbsent reports whether a filter is meant to find disconnected clients. Other commands omit them, because scripts count their
// rows as connections.
func asksForAbsent(f *attr.Filter) bool {
	if f == nil {
		return false
	}
	if f.Key == "STATUS" {
		return !command.FilterMatches(f, f.Attr, "RUNNING")
	}
	return f.Key == "PENDING" || f.Key == "INDOUBTIN" || f.Key == "INDOUBTOUT"
}

// absentRows returns the sessions without a connection, each under the channel on which it was last used.
func (e *Engine) absentRows(r *executor.Request, clientID string) iter.Seq[map[string]string] {
	c := r.Command()
	if !asksForAbsent(c.Where) {
		return func(func(map[string]string) bool) {}
	}
	visible := map[string]bool{}
	for _, o := range r.List(c.Name, objdef.ClassChannel) {
		visible[o.Name] = true
	}
	type absent struct {
		channel string
		*session
	}
	var list []absent
	for _, s := range e.allSessions() {
		if !portchannel.Matches(clientID, s.id) {
			continue
		}
		row := s.absentRow()
		// An administrator also sees the sessions of a deleted channel.
		if row != nil && (visible[row["CHANNEL"]] || r.Identity().Admin && portchannel.Matches(c.Name, row["CHANNEL"])) {
			list = append(list, absent{row["CHANNEL"], s})
		}
	}
	slices.SortFunc(list, func(a, b absent) int {
		return cmp.Or(strings.Compare(a.channel, b.channel), strings.Compare(a.id, b.id))
	})
	return func(yield func(map[string]string) bool) { // the rows of all sessions need not fit in memory
		for _, a := range list {
			if row := a.absentRow(); row != nil && row["CHANNEL"] == a.channel && !yield(row) {
				return
			}
		}
	}
}

// absentRow returns nil if the session has a connection or has ended.
func (s *session) absentRow() map[string]string {
	s.turn.Lock()
	defer s.turn.Unlock()
	if !s.exists || s.removed || s.conn != nil {
		return nil
	}
	row := map[string]string{"CHANNEL": s.Channel, "CHLTYPE": "MQTT", "STATUS": "DISCONNECTED", "CLIENTID": s.id, "MCAUSER": s.User}
	s.describe(row)
	return row
}
