package access

import (
	"cmp"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// Target is a group of attributes that direct the queue manager to another object, program or user. Whoever changes one of
// them needs authority for that target too, because the queue manager acts on them with its own.
type Target struct {
	Kinds      []string // of objects, as in DEFINE, or a channel's CHLTYPE
	Attributes []string
	Needs      string // for the manual
	// needs returns lists of alternatives. The user must have one from each.
	needs func(c change) [][]Need
}

// change is a definition that a user wants to store.
type change struct {
	*objdef.Def
	ctl   *Control
	user  string
	await func(objdef.Class, string)
}

func (c change) text(key string) string { return strings.TrimSpace(c.Get(key)) }

// Targets lists all such attributes, apart from those of subscriptions, which depend on the subscription's user.
var Targets = []Target{
	{strings.Fields("QLOCAL QMODEL"), []string{"STREAMQ"}, "CHG on that queue", onQueue("STREAMQ", auth.Change)},
	{strings.Fields("QLOCAL QMODEL"), []string{"BOQNAME"}, "PUT or CHG on that queue", putTo("BOQNAME")},
	{strings.Fields("QLOCAL QMODEL"), []string{"INITQ", "PROCESS"}, "PUT or CHG on the initiation queue", putTo("INITQ")},
	{strings.Fields("QLOCAL QMODEL"), []string{"CLCHNAME"}, "CHG on channels of that name", clusterChannel},
	{[]string{"QLOCAL"}, strings.Fields("USAGE CLUSTER CLUSNL"), "CRT on queues, to make a dynamic queue a transmission or cluster queue", dynamicDestination},
	{[]string{"QALIAS"}, []string{"TARGET", "TARGTYPE"}, "CHG on the target, or all of PUT, GET and BROWSE; for a topic, CHG or PUB", aliasTarget},
	{[]string{"QREMOTE"}, []string{"RNAME", "RQMNAME", "XMITQ"}, "PUT or CHG on the transmission queue, or on RNAME if it is local. " +
		"Without XMITQ, PUT on the RQMNAME is enough. An alias of this queue manager needs CHG on the queue manager", remoteTarget},
	{[]string{"TOPIC"}, []string{"MDURMDL"}, "PUT or CHG on that model queue", putTo("MDURMDL")},
	{[]string{"TOPIC"}, []string{"MNDURMDL"}, "PUT or CHG on that model queue", putTo("MNDURMDL")},
	{[]string{"QMGR"}, []string{"DEADQ"}, "PUT or CHG on that queue", putTo("DEADQ")},
	{[]string{"QMGR"}, []string{"DEFXMITQ"}, "PUT or CHG on that queue", putTo("DEFXMITQ")},
	{[]string{"PROCESS"}, strings.Fields("APPLICID APPLTYPE ENVRDATA USERDATA"),
		"PUT or CHG on the initiation queue of each queue that names the process", triggeredProgram},
	{[]string{"SERVICE"}, strings.Fields("STARTCMD STARTARG STOPCMD STOPARG STDOUT STDERR"),
		"CHG or SYSTEM on the queue manager, because the program runs as the queue manager's user", func(change) [][]Need { return fullControl }},
	{strings.Fields("SDR SVR"), []string{"XMITQ", "CONNAME"}, "GET or CHG on the transmission queue", onQueue("XMITQ", auth.Get, auth.Change)},
	{strings.Fields("SVRCONN AMQP MQTT SDR SVR CLUSSDR RCVR RQSTR CLUSRCVR"), []string{"MCAUSER", "USECLTID"},
		"ALTUSR on the queue manager, to name another user or to define a client channel with a blank MCAUSER. CHG or SYSTEM on the queue manager if the channel " +
			"would run as an administrator, as a new receiving channel with a blank MCAUSER does", channelUser},
}

// fullControl is the authority of those who could grant themselves anything.
var fullControl = [][]Need{anyOf("QMGR", objdef.SelfProfile, auth.Change, auth.SystemAuth)}

// anyOf returns no alternatives for a blank name, which directs nothing anywhere.
func anyOf(objType, name string, auths ...auth.Auth) (needs []Need) {
	for _, a := range auths {
		if name != "" {
			needs = append(needs, Need{Type: objType, Name: name, Auth: a})
		}
	}
	return needs
}

func onQueue(key string, auths ...auth.Auth) func(change) [][]Need {
	return func(c change) [][]Need { return [][]Need{anyOf("QUEUE", c.text(key), auths...)} }
}

func putTo(key string) func(change) [][]Need { return onQueue(key, auth.Put, auth.Change) }

func clusterChannel(c change) [][]Need {
	return [][]Need{anyOf("CHANNEL", c.text("CLCHNAME"), auth.Change)}
}

// createQueues is the authority to choose a queue's name, which the creator of a dynamic queue can do without it.
var createQueues = anyOf("QUEUE", objdef.ClassProfile, auth.Create)

func isDynamic(d *objdef.Def) bool {
	return d != nil && strings.HasSuffix(d.Get("DEFTYPE"), "DYN") && d.Kind == "QLOCAL"
}

// dynamicDestination keeps the creator of a dynamic queue from collecting the messages for a queue manager or a cluster queue of that name.
func dynamicDestination(c change) [][]Need {
	if !isDynamic(c.Def) || c.Get("USAGE") != "XMITQ" && c.text("CLUSTER")+c.text("CLUSNL") == "" {
		return nil
	}
	return [][]Need{createQueues}
}

// namesDynamicQueue reports whether authority over a dynamic queue would do. Its creator could delete it afterwards, and the
// attribute would then lead to a cluster queue or a later queue of that name.
func (c change) namesDynamicQueue(alternatives []Need) bool {
	return slices.ContainsFunc(alternatives, func(n Need) bool {
		if n.Type != "QUEUE" || !isDynamic(c.ctl.host.Def(objdef.ClassQueue, n.Name)) {
			return false
		}
		c.await(objdef.ClassQueue, n.Name) // it may be being deleted
		return isDynamic(c.ctl.host.Def(objdef.ClassQueue, n.Name))
	})
}

func aliasTarget(c change) [][]Need {
	if c.Get("TARGTYPE") == "TOPIC" {
		return [][]Need{anyOf("TOPIC", c.text("TARGET"), auth.Change, auth.Publish)}
	}
	return [][]Need{anyOf("QUEUE", c.text("TARGET"), auth.Change, auth.Put|auth.Get|auth.Browse)}
}

func remoteTarget(c change) [][]Need {
	manager, xmitq := c.text("RQMNAME"), c.text("XMITQ")
	needs := [][]Need{anyOf("QUEUE", xmitq, auth.Put, auth.Change)}
	switch isLocal := manager == "" || manager == c.ctl.opt.Name; {
	case isLocal && c.text("RNAME") == "":
		return append(needs, fullControl...)
	case isLocal:
		return append(needs, anyOf("QUEUE", c.text("RNAME"), auth.Put, auth.Change))
	case xmitq == "":
		return [][]Need{append(anyOf("QUEUE", manager, auth.Put, auth.Change), anyOf("RQMNAME", manager, auth.Put)...)}
	}
	return needs
}

// triggeredProgram asks for the authority with which the user could put the same trigger messages.
func triggeredProgram(c change) (needs [][]Need) {
	c.await(objdef.ByProcess, c.Name)
	for _, q := range c.ctl.host.Mentioning(objdef.ByProcess, c.Name) {
		needs = append(needs, anyOf("QUEUE", strings.TrimSpace(q.Get("INITQ")), auth.Put, auth.Change))
	}
	return needs
}

// defaultsAreRisky reports whether blank attributes give a new object a target too: full authority, any user that a client
// asserts, or every local queue.
func defaultsAreRisky(d *objdef.Def) bool {
	if kind := d.Get("CHLTYPE"); kind == "SVRCONN" || objdef.HasOwnPort(kind) {
		return objdef.Blank(d.Get("MCAUSER")) || d.Get("USECLTID") == "YES"
	}
	return d.Kind == "QREMOTE" || slices.Contains([]string{"RCVR", "RQSTR", "CLUSRCVR"}, d.Get("CHLTYPE"))
}

func channelUser(c change) [][]Need {
	user, forClients := c.text("MCAUSER"), c.Get("CHLTYPE") == "SVRCONN" || objdef.HasOwnPort(c.Get("CHLTYPE"))
	if user == "" && !forClients {
		return fullControl
	}
	if user == c.user && c.Get("USECLTID") != "YES" {
		return nil
	}
	if account, _, err := c.ctl.sources().KnownAccount(user); user != "" && (account.Admin || err != nil && c.ctl.opt.Settings.AdminGroup != "") {
		return fullControl
	}
	return [][]Need{anyOf("QMGR", objdef.SelfProfile, auth.AltUser, auth.Change, auth.SystemAuth)}
}

// TargetNeeds returns what a user needs for the targets of a definition: one alternative from each list. old is nil for a new
// object, which may keep the values of its SYSTEM.DEFAULT object. await is called before another definition is read.
func (ctl *Control) TargetNeeds(user string, d, old *objdef.Def, await func(objdef.Class, string)) (needs [][]Need) {
	base, c := old, change{d, ctl, user, await}
	if base == nil {
		await(objdef.ClassOf(d.Kind), objdef.TemplateOf(d.Kind))
		base = ctl.host.Def(objdef.ClassOf(d.Kind), objdef.TemplateOf(d.Kind))
	}
	if base == nil {
		base, _ = objdef.New(d.Kind, d.Name) // the kind is known, since d has it
	}
	for _, t := range Targets {
		changed := slices.ContainsFunc(t.Attributes, func(k string) bool { return strings.TrimSpace(d.Get(k)) != strings.TrimSpace(base.Get(k)) })
		if slices.Contains(t.Kinds, cmp.Or(d.Get("CHLTYPE"), string(d.Kind))) && (changed || old == nil && defaultsAreRisky(d)) {
			needs = append(needs, t.needs(c)...)
		}
	}
	if slices.ContainsFunc(needs, c.namesDynamicQueue) {
		needs = append(needs, createQueues)
	}
	return slices.DeleteFunc(needs, func(alternatives []Need) bool { return len(alternatives) == 0 })
}
