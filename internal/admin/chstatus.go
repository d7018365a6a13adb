package admin

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// chstatusMonitor are the fields that MONITOR stands for.
var chstatusMonitor = strings.Fields("COMPRATE COMPTIME EXITTIME MONCHL NETTIME STATCHL XBATCHSZ XQMSGSA XQTIME")

// displayChstatus runs DISPLAY CHSTATUS. The built-in rows are those of client channels, which have no saved status.
func (x *exec) displayChstatus() *attr.Reply {
	none := command.Failed(mqi.MQRCCF_CHL_STATUS_NOT_FOUND, command.MsgNoChannelStatus, x.c.Name)
	q := command.Select(x.c, []string{"CHLTYPE", "CONNAME", "CURRENT", "RQMNAME", "SAVED", "STATUS", "SUBSTATE", "XMITQ",
		"CLIENTID", "CONNECTIONS", "PORT"}, map[string][]string{"MONITOR": chstatusMonitor, "SUMMARY": {"CONNECTIONS", "STATUS"}})
	chlType := command.ParamOf(x.c, "CHLTYPE")
	byClient := command.ParamOf(x.c, "CLIENTID") != ""
	if x.c.Has("SUMMARY") && (byClient || !objdef.Blank(command.ParamOf(x.c, "CONNAME"))) {
		return command.Conflict(mqi.MQRCCF_PARM_CONFLICT, x.c.Name, "SUMMARY shows channels, so it excludes CLIENTID and CONNAME")
	}
	if byClient {
		q.Always = append(q.Always, "MCAUSER", "MSGRCVD", "MSGSNT")
	}
	x.skip = func(row map[string]string) bool {
		return chlType != "" && row["CHLTYPE"] != chlType || chlType == "" && byClient && !objdef.HasOwnPort(row["CHLTYPE"])
	}
	_, q.All = x.c.Get("ALL") // without it a channel's own name shows as little as a generic one
	if _, saved := x.c.Get("SAVED"); saved {
		return command.OrElse(x.showRows("CHSTATUS", q, nil), none)
	}
	conn, _ := x.c.Get("CONNAME")
	xmitq, _ := x.c.Get("XMITQ")
	if chlType == "" && byClient || chlType != "" && chlType != "SVRCONN" || !objdef.Blank(xmitq) ||
		!whereAllows(x.c.Where, "CHSTATUS", "CHLTYPE", "SVRCONN") {
		return command.OrElse(x.showRows("CHSTATUS", q, nil), none)
	}
	rows := rowsFor(ClientChannels(x.m, x.List(x.c.Name, objdef.ClassChannel)), func(c ClientChannel) map[string]string {
		switch {
		case c.ChannelInstance == nil && objdef.Blank(conn):
			return map[string]string{"CHANNEL": c.Name, "CHLTYPE": "SVRCONN", "CONNAME": "", "CURRENT": "YES",
				"MCASTAT": "NOT RUNNING", "STATUS": c.Status(), "STOPREQ": "NO", "SUBSTATE": ""}
		case c.ChannelInstance != nil && (objdef.Blank(conn) || executor.SameHost(conn, c.ConnName)):
			return chstatusRow(x.m, c)
		}
		return nil
	})
	return command.OrElse(x.showMany("CHSTATUS", q, rows), none)
}

// ClientChannel is a running instance of a server-connection channel, or a stopped channel that has none.
type ClientChannel struct {
	Name                  string
	*qmgr.ChannelInstance // nil if the channel is stopped
}

// ClientChannels returns the status of the server-connection channels among the given ones, by name and start.
func ClientChannels(m *qmgr.Manager, channels []*qmgr.Object) (list []ClientChannel) {
	// All instances of a channel share one copy of its name, so that comparisons do not read the memory of each connection.
	names, running := map[string]string{}, map[string]bool{}
	for _, o := range channels {
		names[o.Name], running[o.Name] = o.Name, false
	}
	instances := m.ClientInstances(func(channel string) bool {
		_, wanted := running[channel]
		return wanted
	})
	list = slices.Grow(list, len(instances))
	for i := range instances {
		name := names[instances[i].Channel]
		list, running[name] = append(list, ClientChannel{name, &instances[i]}), true
	}
	for name, runs := range running {
		if !runs && m.ChannelStopped(name) {
			list = append(list, ClientChannel{Name: name})
		}
	}
	slices.SortFunc(list, func(a, b ClientChannel) int {
		if a.Name != b.Name {
			return cmp.Compare(a.Name, b.Name)
		}
		return cmp.Compare(a.Number, b.Number)
	})
	return list
}

// Status returns STATUS.
func (c ClientChannel) Status() string {
	switch {
	case c.ChannelInstance == nil:
		return "STOPPED"
	case c.Stopping:
		return "STOPPING"
	}
	return "RUNNING"
}

// Substate returns SUBSTATE of a running instance.
func (c ClientChannel) Substate() string {
	if c.Getting {
		return "MQGET"
	}
	return "RECEIVE"
}

// JobName returns JOBNAME of a running instance.
func (c ClientChannel) JobName() string { return fmt.Sprintf("%08X%08X", processID, c.Number) }

// SecurityProtocol returns SECPROT of a running instance.
func (c ClientChannel) SecurityProtocol() string { return objdef.OrWord(c.SecProt, "NONE") }

var processID = os.Getpid()

func chstatusRow(m *qmgr.Manager, i ClientChannel) map[string]string {
	product, version := i.Product, ""
	if len(product) >= 4 {
		product, version = product[:4], product[4:]
	}
	num := func(n int64) string { return strconv.FormatInt(n, 10) }
	none := "NONE" + attr.ListSep + "NONE"
	zero := "0" + attr.ListSep + "0"
	return map[string]string{
		"CHANNEL": i.Channel, "CHLTYPE": "SVRCONN", "CONNAME": i.ConnName, "CURRENT": "YES", "LOCLADDR": i.Local,
		"BUFSRCVD": num(i.BuffersIn), "BUFSSENT": num(i.BuffersOut), "BYTSRCVD": num(i.BytesIn), "BYTSSENT": num(i.BytesOut),
		"CHSTADA": objdef.DateOrBlank(i.Started), "CHSTATI": objdef.TimeOrBlank(i.Started),
		"LSTMSGDA": objdef.DateOrBlank(i.LastCall), "LSTMSGTI": objdef.TimeOrBlank(i.LastCall), "MSGS": num(i.Calls),
		"COMPHDR": none, "COMPMSG": none, "COMPRATE": zero, "COMPTIME": zero, "EXITTIME": zero,
		"HBINT": num(int64(i.Heartbeat / time.Second)), "JOBNAME": i.JobName(),
		"MCASTAT": "RUNNING", "MCAUSER": i.User, "MONCHL": channelMonitoring(m, i.Channel, "MONCHL"),
		"RAPPLTAG": i.Appl, "RPRODUCT": product, "RVERSION": version,
		"SECPROT": i.SecurityProtocol(), "SSLCERTI": i.Issuer, "SSLCIPH": i.Cipher, "SSLPEER": i.Peer,
		"SSLKEYDA": "", "SSLKEYTI": "", "SSLRKEYS": "0", "STATUS": i.Status(), "STOPREQ": objdef.YesNo(i.Stopping), "SUBSTATE": i.Substate(),
		"CURSHCNV": num(int64(i.Conversations)), "MAXSHCNV": num(int64(i.MaxConversations)),
	}
}

// channelMonitoring is MONCHL in force for a channel: its own, or the queue manager's when it says QMGR. NONE at the queue
// manager switches it off for all.
func channelMonitoring(m *qmgr.Manager, channel, key string) string {
	own, all := "QMGR", m.QmgrDef().Get(key)
	if o := m.Lookup(objdef.ClassChannel, channel); o != nil && o.Def() != nil {
		own = o.Def().Get(key)
	}
	switch {
	case all == "NONE" || own == "":
		return "OFF"
	case own == "QMGR":
		return objdef.OrWord(all, "OFF")
	}
	return own
}
