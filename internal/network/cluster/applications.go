package cluster

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/cluster/repos"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Client is the socket of a client application.
type Client struct {
	Connections []mqi.ID
	Obstacle    string // IMMREASN
	Returns     int    // moves in a row after which it came back
}

// Clients gives access to the client channels.
type Clients interface {
	List() []Client
	// Move disconnects the client that has a connection, so that it reconnects, if possible to the named queue manager.
	// It waits briefly for a moment at which that is safe, and reports whether there was one.
	Move(connection mqi.ID, qmgr string) bool
}

// instance is a local application instance: the connections of one name on one socket.
type instance struct {
	id        mqi.ID // of its first connection
	tag       string
	conns     int
	immovable string // IMMREASN
	returns   int
}

// Values of IMMREASN.
const (
	movable          = "NONE"
	inTransaction    = "INTRANS"
	awaitsReply      = "REPLY"
	notReconnectable = "NOTRECONN"
	cameBack         = "NOREDIR"
)

// worthTrying reports whether the instance is movable, or may become so between two calls.
func (in *instance) worthTrying() bool {
	return in.immovable == movable || in.immovable == inTransaction || in.immovable == awaitsReply
}

// instances returns the local application instances by name.
func (s *Service) instances() map[string][]*instance {
	rows := map[string]attributes{}
	for row := range s.qm.ConnRows(qmgr.ConnFilter{}) {
		rows[row["EXTCONN"]+row["CONN"]] = row
	}
	out := map[string][]*instance{}
	for _, client := range s.opt.Clients.List() {
		byName, reason := map[string]*instance{}, client.Obstacle
		for _, id := range client.Connections {
			row := rows[qmgr.HexID(id)]
			if row["APPLTAG"] == "" {
				continue
			}
			if byName[row["APPLTAG"]] == nil {
				byName[row["APPLTAG"]] = &instance{id: id, tag: row["CONNTAG"], returns: client.Returns}
			}
			byName[row["APPLTAG"]].conns++
		}
		switch {
		case reason == notReconnectable:
		case len(byName) > 1:
			reason = "APPLNAME"
		case client.Returns > 0:
			reason = cameBack
		}
		for name, in := range byName {
			in.immovable, out[name] = reason, append(out[name], in)
		}
	}
	return out
}

// load is the number of instances of an application on one member.
type load struct {
	*member
	active         bool
	count, movable int
}

func localLoad(instances []*instance) (l load) {
	for _, in := range instances {
		l.count++
		l.movable += count(in.worthTrying())
	}
	return l
}

func applicationKey(name string) string { return repos.ApplicationKey + url.QueryEscape(name) }

// uniformPeers returns the other members of the uniform cluster.
func (s *Service) uniformPeers(v *view) []*member {
	return slices.DeleteFunc(slices.Clone(v.members), func(m *member) bool {
		return m.local || !s.opt.Auto.Uniform || m.cluster != s.opt.Auto.Name
	})
}

// loads returns an application's load on each member, the local one first.
func (s *Service) loads(v *view, name string, local []*instance) []load {
	out := []load{localLoad(local)}
	own := &repos.Set{Member: repos.Member{Name: s.qm.Name(), QMID: s.qm.ID()}, Received: s.now().Unix()}
	own.Suspended = s.suspendedFromUniform(v)
	out[0].member, out[0].active = &member{Set: own, local: true}, true
	for _, m := range s.uniformPeers(v) {
		record, _ := m.Records.Find(applicationKey(name))
		f := fields(record.Value)
		out = append(out, load{m, v.reachable(m), int(number(f.Get("COUNT"))), int(number(f.Get("MOVCOUNT")))})
	}
	return out
}

// extremes returns the least and the most loaded of the members that take part in balancing, if there are any.
func extremes(loads []load) (low, high load) {
	loads = slices.DeleteFunc(slices.Clone(loads), func(l load) bool { return !l.active || l.Suspended })
	if len(loads) == 0 {
		return low, high
	}
	byCount := func(a, b load) int { return cmp.Compare(a.count, b.count) }
	return slices.MinFunc(loads, byCount), slices.MaxFunc(loads, byCount)
}

func (s *Service) displayApplications(req *executor.Request) *attr.Reply {
	c, v, local := req.Command(), s.current(), s.instances()
	names := slices.Collect(maps.Keys(local))
	for _, m := range s.uniformPeers(v) {
		for _, record := range m.Records.WithPrefix(repos.ApplicationKey) {
			if name, err := url.QueryUnescape(record.Name()); err == nil {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	var rows []attributes
	for _, name := range slices.Compact(names) {
		switch kind := command.ParamOf(c, "TYPE"); {
		case !objdef.Generic(c.Name, name):
		case kind == "LOCAL":
			rows = append(rows, instanceRows(name, local[name])...)
		case kind == "QMGR":
			rows = append(rows, s.loadRows(name, s.loads(v, name, local[name]))...)
		default:
			rows = append(rows, s.applicationRow(name, s.loads(v, name, local[name])))
		}
	}
	var always []string
	if len(rows) > 0 && len(command.Select(c, nil, nil).Asked) == 0 {
		always = slices.Collect(maps.Keys(rows[0]))
	}
	return show(c, "APSTATUS", rows, command.Failed(mqi.MQRCCF_APPL_STATUS_NOT_FOUND, command.MsgNoApplStatus), append(always, "TYPE", "QMNAME")...)
}

func instanceRows(name string, instances []*instance) (rows []attributes) {
	for _, in := range instances {
		rows = append(rows, attributes{"APPLNAME": name, "TYPE": "LOCAL", "CONNTAG": in.tag, "CONNS": strconv.Itoa(in.conns),
			"MOVABLE": objdef.YesNo(in.immovable == movable), "IMMREASN": in.immovable})
	}
	return rows
}

func (s *Service) loadRows(name string, loads []load) (rows []attributes) {
	low, high := extremes(loads)
	for _, l := range loads {
		state, heard := "OK", time.Unix(l.Received, 0)
		switch {
		case !s.opt.Auto.Uniform || l.Suspended:
			state = "NOTAPPL"
		case !l.active:
			state = "UNKNOWN"
		case l.count-low.count >= minImbalance:
			state = "HIGH"
		case high.count-l.count >= minImbalance:
			state = "LOW"
		}
		rows = append(rows, attributes{"APPLNAME": name, "TYPE": "QMGR", "QMNAME": l.Name, "QMID": l.QMID, "BALSTATE": state,
			"ACTIVE": objdef.YesNo(l.active), "COUNT": strconv.Itoa(l.count), "MOVCOUNT": strconv.Itoa(l.movable),
			"LMSGDATE": objdef.MQDate(heard), "LMSGTIME": objdef.MQTime(heard)})
	}
	return rows
}

func (s *Service) applicationRow(name string, loads []load) attributes {
	var sum load
	for _, l := range loads {
		if l.active {
			sum.count, sum.movable = sum.count+l.count, sum.movable+l.movable
		}
	}
	row := attributes{"APPLNAME": name, "TYPE": "APPL", "CLUSTER": "", "BALANCED": "NOTAPPL",
		"COUNT": strconv.Itoa(sum.count), "MOVCOUNT": strconv.Itoa(sum.movable)}
	if low, high := extremes(loads); s.opt.Auto.Uniform {
		row["CLUSTER"], row["BALANCED"] = s.opt.Auto.Name, objdef.YesNo(high.count-low.count < minImbalance)
	}
	return row
}
