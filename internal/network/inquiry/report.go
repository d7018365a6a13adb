package inquiry

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/netview"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/network/channel"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// nothingToShow are the reasons of a DISPLAY that finds nothing for its user.
var nothingToShow = []mqi.RC{mqi.MQRCCF_CHL_STATUS_NOT_FOUND, mqi.MQRCCF_NONE_FOUND, mqi.MQRCCF_CHANNEL_NOT_FOUND,
	mqi.MQRC_UNKNOWN_OBJECT_NAME, mqi.MQRC_NOT_AUTHORIZED}

// A few young messages on a working link are only passing. They include those of the inquiry itself.
const (
	maxPassing = 10
	passingAge = 2 // seconds
)

// row is one object of a DISPLAY, by keyword.
type row = map[string]string

// reporter collects what one user may display.
type reporter struct {
	netview.Report
	s       *Service
	ctx     context.Context
	id      auth.Identity
	current map[string]row // channel status, by name
}

func (s *Service) report(ctx context.Context, id auth.Identity) *netview.Report {
	r := &reporter{Report: netview.Report{Name: s.m.Name(), Partial: !id.Admin}, s: s, ctx: ctx, id: id, current: map[string]row{}}
	for _, status := range r.display("CHSTATUS(*) WHERE(CHLTYPE NE SVRCONN) ALL") {
		r.current[status["CHANNEL"]] = status
		r.addSender(status)
	}
	r.addHierarchy()
	r.addChannels()
	r.addClusters()
	r.addGroup()
	r.addQueues()
	r.addFindings()
	return &r.Report
}

func (s *Service) execute(ctx context.Context, id auth.Identity, text string) *attr.Reply {
	parsed, err := mqsc.ParseCommand(text)
	if err != nil {
		return command.Failed(mqi.MQRC_UNEXPECTED_ERROR, command.MsgUnexpected, err.Error())
	}
	return executor.For(s.m).Execute(ctx, parsed, id)
}

// display adds a finding if it fails, so that a missing part does not look healthy.
func (r *reporter) display(what string) (rows []row) {
	reply := r.s.execute(r.ctx, r.id, "DISPLAY "+what)
	if rc := mqi.RC(reply.RC); reply.Failed() && !slices.Contains(nothingToShow, rc) {
		r.Findings = append(r.Findings, netview.Finding{Kind: "queue manager", Name: r.Name, Problem: diagnosis.PartialReport,
			Cause: "DISPLAY " + what + " failed with reason " + trace.ReasonText(rc), Manual: diagnosis.Section(diagnosis.PartialReport)})
	}
	if reply.Rows == nil {
		return nil
	}
	for shown := range reply.Rows {
		values := row{}
		for _, item := range shown.Items {
			values[item.Key] = strings.TrimSpace(item.Val)
		}
		rows = append(rows, values)
	}
	return rows
}

func (r *reporter) mayDisplay(objectType, name string) bool {
	lacks, _ := r.s.m.Access().Missing(&r.id, &access.Need{Type: objectType, Name: name, Auth: auth.Display})
	return lacks == 0
}

func (r *reporter) relate(kind, manager, in, status string) {
	r.Relations = append(r.Relations, netview.Relation{Kind: kind, QMgr: manager, In: in, Status: status})
}

// addSender relates the partner in the status of a receiver, which several can share.
func (r *reporter) addSender(status row) {
	relation := netview.Relation{Kind: netview.Sender, QMgr: status["RQMNAME"]}
	if kind := status["CHLTYPE"]; (kind == "RCVR" || kind == "RQSTR") && relation.QMgr != "" && !slices.Contains(r.Relations, relation) {
		r.Relations = append(r.Relations, relation)
	}
}

func (r *reporter) addHierarchy() {
	for _, relation := range r.display("PUBSUB TYPE(ALL)") {
		if kind := strings.ToLower(relation["TYPE"]); kind == netview.Parent || kind == netview.Child {
			r.relate(kind, relation["QMNAME"], "", relation["STATUS"])
		}
	}
}

// addChannels takes the name of the transmission queue for a partner that has never been reached.
func (r *reporter) addChannels() {
	partners := map[string][]row{}
	for _, saved := range r.display("CHSTATUS(*) SAVED ALL") {
		partners[saved["CHANNEL"]] = append(partners[saved["CHANNEL"]], saved)
		r.addSender(saved)
	}
	for _, d := range r.display("CHANNEL(*) XMITQ") {
		name := d["CHANNEL"]
		partner := r.current[name]["RQMNAME"]
		if saved := partners[name]; len(saved) == 1 {
			partner = cmp.Or(partner, saved[0]["RQMNAME"])
		}
		if d["XMITQ"] != "" && !strings.HasPrefix(name, "SYSTEM.DEF.") {
			r.Links = append(r.Links, channelLink(cmp.Or(partner, d["XMITQ"]), name, r.current[name]["STATUS"], d["XMITQ"]))
		}
	}
}

func channelLink(to, name, status, queue string) netview.Link {
	link := netview.Link{To: to, Channel: name, Status: cmp.Or(status, "INACTIVE"), Queue: queue}
	if isDown(status) {
		link.Down, link.Obstacle = true, fmt.Sprintf("channel %s is %s", name, status)
	}
	return link
}

func (r *reporter) addClusters() {
	linked := map[string]bool{} // a channel can serve several clusters
	for _, member := range r.display("CLUSQMGR(*) QMTYPE STATUS SUSPEND XMITQ") {
		name, sender, role := member["CLUSQMGR"], member["CHANNEL"], ""
		if member["SUSPEND"] == "YES" {
			role = "suspended"
		} else if member["QMTYPE"] == "REPOS" {
			role = "full repository"
		}
		r.relate(netview.Cluster, name, member["CLUSTER"], role)
		if name == r.Name || linked[sender] {
			continue
		}
		linked[sender] = true
		link := channelLink(name, sender, member["STATUS"], cmp.Or(member["XMITQ"], "SYSTEM.CLUSTER.TRANSMIT.QUEUE"))
		unconfirmed, _ := strconv.Atoi(r.current[sender]["CURMSGS"]) // blank while the channel is inactive
		link.Shared, link.Backlog = true, unconfirmed+r.s.m.Backlog(link.Queue, channel.CorrelID(sender)).Messages
		r.Links = append(r.Links, link)
	}
}

func (r *reporter) addGroup() {
	m := r.s.m
	if m.Group() == nil {
		return
	}
	for _, member := range r.display("GROUP") {
		name, status := member["QMNAME"], member["STATUS"]
		r.relate(netview.Group, name, member["QSGNAME"], status)
		if name == r.Name || m.QmgrDef().Get("IGQ") != "ENABLED" {
			continue
		}
		link := netview.Link{To: name, Channel: "intra-group queuing", Status: status, Queue: xmitq.IGQQueue, Shared: true,
			Backlog: m.Backlog(xmitq.IGQQueue, xmitq.AgentKey(name)).Messages}
		if status != "ACTIVE" {
			link.Down, link.Obstacle = true, fmt.Sprintf("group member %s is %s", name, status)
		}
		r.Links = append(r.Links, link)
	}
}

// addQueues completes each link with the state of its transmission queue.
func (r *reporter) addQueues() {
	wanted := map[string]bool{}
	for _, link := range r.Links {
		wanted[link.Queue] = r.mayDisplay("QUEUE", link.Queue)
	}
	queues := r.s.m.QueueMetrics(func(name string) bool { return wanted[name] })
	for i := range r.Links {
		link := &r.Links[i]
		at, found := slices.BinarySearchFunc(queues, link.Queue, func(q qmgr.QueueMetrics, name string) int { return cmp.Compare(q.Name, name) })
		if !found {
			link.Backlog = -1
			continue
		}
		q := &queues[at]
		if !link.Shared {
			link.Backlog = q.Depth + q.UncommittedGets
		}
		if moves := link.Status == "RUNNING" || link.Status == "ACTIVE"; moves && link.Backlog <= maxPassing && q.OldestAge < passingAge {
			link.Backlog = 0
		}
		if link.Backlog > 0 {
			link.Oldest = q.OldestAge
		}
		if !link.Shared && link.Status == "INACTIVE" && !q.Def.Yes("TRIGGER") {
			link.Obstacle = fmt.Sprintf("channel %s is INACTIVE, and is not triggered", link.Channel)
		}
	}
}

// displayable gives other users than administrators no more than DISPLAY does. A cause can name any object, so they get none.
func (r *reporter) displayable(all []diagnosis.Finding) (list []diagnosis.Finding) {
	if r.id.Admin {
		return all
	}
	for _, f := range all {
		visible := slices.Contains([]string{"queue manager", netview.Parent, netview.Child}, f.Kind) ||
			(f.Kind == "queue" || f.Kind == "channel") && r.mayDisplay(strings.ToUpper(f.Kind), f.Name)
		if visible && !f.IsPast() {
			f.Cause = ""
			list = append(list, f)
		}
	}
	return list
}

// addFindings abridges last, so that hidden objects neither displace others nor are counted.
func (r *reporter) addFindings() {
	for _, f := range diagnosis.Abridge(r.displayable(r.s.opt.Findings(r.id.Admin))) {
		if f.IsPast() {
			r.Recent = append(r.Recent, forView(f))
		} else {
			r.Findings = append(r.Findings, forView(f))
		}
	}
}

func forView(f diagnosis.Finding) netview.Finding {
	converted := netview.Finding{Severe: f.Severe, Kind: f.Kind, Name: f.Name, Problem: f.Problem, Cause: f.Cause, Manual: f.Manual}
	for _, effect := range f.Effects {
		converted.Effects = append(converted.Effects, forView(effect))
	}
	return converted
}
