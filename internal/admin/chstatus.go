package admin

import (
	"cmp"
	"fmt"
	"os"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/attr"
	"github.com/qmgrd/qmgrd/internal/command"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// chstatusMonitor are the fields that MONITOR stands for.
var chstatusMonitor = strings.Fields("COMPRATE COMPTIME EXITTIME MONCHL NETTIME STATCHL XBATCHSZ XQMSGSA XQTIME")

// displayChstatus runs DISPLAY CHSTATUS. The built-in rows are those of client channels, which have no saved status.
func (x *exec) displayChstatus() *attr.Reply {
	none := command.Failed(mqi.MQRCCF_CHL_STATUS_NOT_FOUND, command.MsgNoChannelStatus, x.c.Name)
	q := command.Select(x.c, []string{"CHLTYPE", "CONNAME", "CURRENT", "RQMNAME", "SAVED", "STATUS", "SUBSTATE", "XMITQ",
		"CLIENTID", "CONNECTIONS", "PORT"}, map[string][]string{"MONITOR": chstatusMonitor})
	chlType := command.ParamOf(x.c, "CHLTYPE")
	if command.ParamOf(x.c, "CLIENTID") != "" {
		chlType = cmp.Or(chlType, "AMQP")
		q.Always = append(q.Always, "MCAUSER", "MSGRCVD", "MSGSNT")
	}
	x.skip = func(row map[string]string) bool { return chlType != "" && row["CHLTYPE"] != chlType }
	_, q.All = x.c.Get("ALL") // without it a channel's own name shows as little as a generic one
	if _, saved := x.c.Get("SAVED"); saved {
		return command.OrElse(x.showRows("CHSTATUS", q, nil), none)
	}
	conn, _ := x.c.Get("CONNAME")
	xmitq, _ := x.c.Get("XMITQ")
	var rows []map[string]string
	running := map[string]bool{}
	for _, i := range x.channelInstances() {
		running[i.Channel] = true
		if !objdef.Blank(conn) && !executor.SameHost(conn, i.ConnName) || !objdef.Blank(xmitq) {
			continue
		}
		rows = append(rows, chstatusRow(x.m, &i))
	}
	if objdef.Blank(conn) && objdef.Blank(xmitq) {
		for _, o := range x.List(x.c.Name, objdef.ClassChannel) {
			if x.m.ChannelStopped(o.Name) && !running[o.Name] {
				rows = append(rows, map[string]string{"CHANNEL": o.Name, "CHLTYPE": "SVRCONN", "CONNAME": "", "CURRENT": "YES",
					"MCASTAT": "NOT RUNNING", "STATUS": "STOPPED", "STOPREQ": "NO", "SUBSTATE": ""})
			}
		}
		sort.SliceStable(rows, func(i, j int) bool { return rows[i]["CHANNEL"] < rows[j]["CHANNEL"] })
	}
	return command.OrElse(x.showRows("CHSTATUS", q, rows), none)
}

// channelInstances lists what runs of the channels that the command names and its user may see, by channel and start.
func (x *exec) channelInstances() []qmgr.ChannelInstance {
	seen := map[string]bool{}
	for _, o := range x.List(x.c.Name, objdef.ClassChannel) {
		seen[o.Name] = true
	}
	var out []qmgr.ChannelInstance
	for _, i := range x.m.ClientInstances() {
		if seen[i.Channel] {
			out = append(out, i)
		}
	}
	sort.Slice(out, func(i, j int) bool {
		a, b := &out[i], &out[j]
		if a.Channel != b.Channel {
			return a.Channel < b.Channel
		}
		return a.Number < b.Number
	})
	return out
}

func chstatusRow(m *qmgr.Manager, i *qmgr.ChannelInstance) map[string]string {
	product, version := i.Product, ""
	if len(product) >= 4 {
		product, version = product[:4], product[4:]
	}
	num := func(n int64) string { return strconv.FormatInt(n, 10) }
	none := "NONE" + attr.ListSep + "NONE"
	zero := "0" + attr.ListSep + "0"
	row := map[string]string{
		"CHANNEL": i.Channel, "CHLTYPE": "SVRCONN", "CONNAME": i.ConnName, "CURRENT": "YES", "LOCLADDR": i.Local,
		"BUFSRCVD": num(i.BuffersIn), "BUFSSENT": num(i.BuffersOut), "BYTSRCVD": num(i.BytesIn), "BYTSSENT": num(i.BytesOut),
		"CHSTADA": objdef.DateOrBlank(i.Started), "CHSTATI": objdef.TimeOrBlank(i.Started),
		"LSTMSGDA": objdef.DateOrBlank(i.LastCall), "LSTMSGTI": objdef.TimeOrBlank(i.LastCall), "MSGS": num(i.Calls),
		"COMPHDR": none, "COMPMSG": none, "COMPRATE": zero, "COMPTIME": zero, "EXITTIME": zero,
		"HBINT": num(int64(i.Heartbeat / time.Second)), "JOBNAME": fmt.Sprintf("%08X%08X", os.Getpid(), i.Number),
		"MCASTAT": "RUNNING", "MCAUSER": i.User, "MONCHL": channelMonitoring(m, i.Channel, "MONCHL"),
		"RAPPLTAG": i.Appl, "RPRODUCT": product, "RVERSION": version,
		"SECPROT": objdef.OrWord(i.SecProt, "NONE"), "SSLCERTI": i.Issuer, "SSLCIPH": i.Cipher, "SSLPEER": i.Peer,
		"SSLKEYDA": "", "SSLKEYTI": "", "SSLRKEYS": "0", "STATUS": "RUNNING", "STOPREQ": objdef.YesNo(i.Stopping), "SUBSTATE": "RECEIVE",
		"CURSHCNV": num(int64(i.Conversations)), "MAXSHCNV": num(int64(i.MaxConversations)),
	}
	if i.Stopping {
		row["STATUS"] = "STOPPING"
	}
	if i.Getting {
		row["SUBSTATE"] = "MQGET"
	}
	return row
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
