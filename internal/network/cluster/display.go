package cluster

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/channel"
	"github.com/qmgrd/qmgrd/internal/network/cluster/repos"
)

// ExtendDisplays makes the handlers of DISPLAY QUEUE and DISPLAY TOPIC show cluster objects when they are asked for.
func (s *Service) ExtendDisplays(commands []executor.Command) {
	for i, c := range commands {
		switch class := objdef.ClassOf(attr.Kind(c.Object)); {
		case c.Verb != "DISPLAY":
		case c.Object == "QCLUSTER":
			commands[i].Run = onlyClusterObjects(s.displayQueues)
		case class == objdef.ClassQueue:
			commands[i].Run = withClusterObjects(c.Run, s.displayQueues)
		case class == objdef.ClassTopic:
			commands[i].Run = withClusterObjects(c.Run, s.displayTopics)
		}
	}
}

type handler = func(*executor.Request) *attr.Reply

// onlyClusterObjects warns of the selectors for attributes that a cluster's records do not have.
func onlyClusterObjects(display handler) handler {
	return func(req *executor.Request) *attr.Reply {
		c := req.Command()
		c.MarkRead("CLUSINFO") // it is implied
		var warnings []attr.Message
		for _, key := range []string{"CFSTRUCT", "QSGDISP", "TARGTYPE", "TYPE"} {
			if !slices.Contains([]string{"", "*", "ALL", "LIVE", "QCLUSTER", "CLUSTER"}, command.ParamOf(c, key)) {
				warnings = append(warnings, attr.Message{ID: attr.MsgOptionIgnored, Inserts: []string{key, "it selects only among local definitions"}})
			}
		}
		reply := display(req)
		if reply.Failed() {
			return reply
		}
		return command.WithWarnings(reply, warnings)
	}
}

func withClusterObjects(local, cluster handler) handler {
	return func(req *executor.Request) *attr.Reply {
		c := req.Command()
		kind := command.ParamOf(c, "TYPE")
		only := kind == "QCLUSTER" || kind == "CLUSTER"
		if !only && !c.Has("CLUSINFO") && (c.Object != "TOPIC" || kind != "ALL") {
			return local(req)
		}
		second := req.Require("QMGR", objdef.SelfProfile, auth.Display)
		switch {
		case only && second == nil:
			return onlyClusterObjects(cluster)(req)
		case only:
			return second
		case second == nil:
			second = cluster(req)
		}
		switch first := local(req); {
		case second.Failed():
			return first
		case first.Failed():
			return second
		default:
			return command.RowsReply(slices.AppendSeq(slices.Collect(first.Rows), second.Rows))
		}
	}
}

// show answers a DISPLAY with the rows that its selectors and WHERE leave.
func show(c *attr.Command, kind attr.Kind, rows []attributes, none *attr.Reply, always ...string) *attr.Reply {
	if refusal := command.CheckFilter(c); refusal != nil {
		return refusal
	}
	for _, selector := range []string{"CLUSTER", "CLUSNL", "CHANNEL"} {
		if pattern := command.ParamOf(c, selector); pattern != "" {
			rows = slices.DeleteFunc(rows, func(row attributes) bool { return !objdef.Generic(pattern, row[selector]) })
			always = append(always, selector)
		}
	}
	asked := *c
	asked.Params = slices.DeleteFunc(slices.Clone(c.Params), func(p attr.Param) bool { return p.Key == "CLUSINFO" })
	return command.OrElse(command.ShowRows(c, kind, command.Select(&asked, always, nil), rows), none)
}

// row returns the attributes of one of a member's objects, with those that say whose it is.
func (m *member) row(attrs attributes) attributes {
	received := time.Unix(m.Received, 0)
	row := attributes{"CLUSTER": m.cluster, "CLUSQMGR": m.Name, "QMID": m.QMID,
		"CLUSDATE": objdef.MQDate(received), "CLUSTIME": objdef.MQTime(received)}
	maps.Copy(row, attrs)
	return row
}

func (s *Service) displayQueues(req *executor.Request) *attr.Reply {
	c := req.Command()
	var rows []attributes
	for _, m := range s.current().members {
		for _, record := range m.Records.WithPrefix(repos.QueueKey + strings.TrimSuffix(c.Name, "*")) {
			if objdef.Generic(c.Name, record.Name()) {
				row := m.row(queueRecord.decode(record.Value))
				row["QUEUE"], row["TYPE"] = record.Name(), "QCLUSTER"
				rows = append(rows, row)
			}
		}
	}
	slices.SortStableFunc(rows, func(a, b attributes) int { return cmp.Compare(a["QUEUE"], b["QUEUE"]) })
	return show(c, "QUEUE", rows, command.NotFoundOf(objdef.ClassQueue, c.Name), "TYPE")
}

func (s *Service) displayTopics(req *executor.Request) *attr.Reply {
	c := req.Command()
	var rows []attributes
	for _, t := range s.current().topicDefs {
		if objdef.Generic(c.Name, t.name) {
			row := t.owner.row(t.attrs)
			row["TOPIC"], row["TYPE"], row["CLSTATE"] = t.name, "CLUSTER", t.state
			rows = append(rows, row)
		}
	}
	return show(c, "TOPIC", rows, command.NotFoundOf(objdef.ClassTopic, c.Name), "TYPE")
}

func (s *Service) displayMembers(req *executor.Request) *attr.Reply {
	c, v := req.Command(), s.current()
	var rows []attributes
	for _, m := range v.members {
		for _, r := range m.receivers {
			rows = append(rows, s.memberRow(v, m, r))
		}
	}
	for _, m := range v.manual {
		for _, cluster := range m.clusters {
			if !slices.ContainsFunc(rows, func(row attributes) bool { return row["CHANNEL"] == m.name && row["CLUSTER"] == cluster }) {
				rows = append(rows, s.unansweredRow(v, m, cluster))
			}
		}
	}
	rows = slices.DeleteFunc(rows, func(row attributes) bool { return !objdef.Generic(c.Name, row["CLUSQMGR"]) })
	return show(c, "CLUSQMGR", rows, command.Failed(mqi.MQRCCF_NONE_FOUND, command.MsgNoClusQmgr), "CLUSTER", "CHANNEL")
}

func (s *Service) memberRow(v *view, m *member, r receiver) attributes {
	row := m.row(r.attrs)
	row["CHANNEL"], row["SUSPEND"], row["VERSION"] = r.name, objdef.YesNo(m.Suspended), r.version
	row["QMTYPE"], row["DEFTYPE"] = "NORMAL", "CLUSSDRA"
	if m.Full {
		row["QMTYPE"] = "REPOS"
	}
	s.addStatus(row, v.senderFor(m.Name, r.name))
	if m.local {
		row["DEFTYPE"], row["STATUS"] = "CLUSRCVR", s.receiverStatus(r.name)
	} else if slices.ContainsFunc(v.manual, func(manual manualSender) bool { return manual.name == r.name }) {
		row["DEFTYPE"] = "CLUSSDRB"
	}
	return row
}

func (s *Service) unansweredRow(v *view, m manualSender, cluster string) attributes {
	row := channelRecord.decode(channelRecord.encode(m.def).Encode())
	name := "SYSTEM.TEMPQMGR." + m.def.Get("CONNAME")
	maps.Copy(row, attributes{"CLUSQMGR": name[:min(len(name), mqi.MQ_Q_MGR_NAME_LENGTH)], "CLUSTER": cluster,
		"CHANNEL": cmp.Or(m.name, m.def.Name), "DEFTYPE": "CLUSSDR", "QMTYPE": "REPOS", "SUSPEND": "NO", "QMID": ""})
	s.addStatus(row, v.senders[m.name])
	return row
}

func (s *Service) addStatus(row attributes, def *senderDef) {
	row["STATUS"], row["XMITQ"] = string(channel.Inactive), ""
	if def != nil {
		row["STATUS"], row["XMITQ"] = string(s.opt.Channels.SenderState(def.name).State), def.queue()
	}
}

// receiverStatus returns the status of the first instance of a local cluster-receiver.
func (s *Service) receiverStatus(name string) string {
	if reply, err := s.run("DISPLAY CHSTATUS('" + name + "') STATUS"); err == nil && reply.Rows != nil {
		for row := range reply.Rows {
			if i := slices.IndexFunc(row.Items, func(item attr.Item) bool { return item.Key == "STATUS" }); i >= 0 {
				return row.Items[i].Val
			}
		}
	}
	return string(channel.Inactive)
}
