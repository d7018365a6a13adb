package nativeha

import (
	"fmt"
	"net"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/ha/replica"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// Status returns the state of all instances as this one sees it.
func (i *Instance) Status() *api.NativeHA {
	now := i.node.Status()
	status := &api.NativeHA{Instance: now.Name, Waiting: now.Waiting, Started: i.started}
	for _, each := range now.Instances {
		status.Instances = append(status.Instances, api.NativeHAInstance{Name: each.Name, Role: each.Role.String(), Address: each.Address,
			Connected: each.ConnectedActive, Reachable: each.Connected, InSync: each.InSync, Backlog: each.Backlog,
			Progress: each.Progress, NotReady: each.NotReady, Damaged: each.Damaged, Repairs: each.Repairs, Version: each.Version, Heard: each.Heard})
	}
	i.addGroups(status)
	return status
}

// CanElect reports whether this instance reaches enough others for an election. The first one needs all three.
func (i *Instance) CanElect() bool {
	now, others := i.node.Status(), 0
	for _, each := range now.Instances {
		if each.Name != now.Name && each.Connected {
			others++
		}
	}
	return others == len(now.Instances)-1 || others == 1 && now.Group != 0
}

// StoppedStatus returns what an instance that is not running knows.
func (c *Config) StoppedStatus() *api.NativeHA {
	status := &api.NativeHA{Instance: c.Name}
	if link, _ := c.group.endpoints(); c.link() != nil && c.link().Required {
		status.Groups = new(link.Unled())
	}
	for _, each := range c.members() {
		status.Instances = append(status.Instances, api.NativeHAInstance{Name: each.Name, Role: api.RoleUnknown, Address: each.Address})
	}
	return status
}

// AmendStatus adds the instance to DISPLAY QMSTATUS.
func (i *Instance) AmendStatus(_ *executor.Request, row map[string]string) {
	row["INSTANCE"], row["QUORUM"], row["LOGTYPE"] = i.opt.Name, i.Status().Quorum(), "REPLICATED"
	if groups := i.Status().Groups; groups != nil { // only a live group runs commands
		row["GRPNAME"], row["GRPROLE"], row["GRPLSN"] = groups.Local.Name, "LIVE", LogPosition(groups.Local.Index)
	}
}

var roleWords = map[replica.Role]string{replica.RoleUnknown: "UNKNOWN", replica.RoleReplica: "REPLICA", replica.RoleActive: "ACTIVE"}

// display runs DISPLAY QMSTATUS TYPE(NATIVEHA).
func (i *Instance) display(r *executor.Request) *attr.Reply {
	now := i.node.Status()
	var rows []map[string]string
	for _, each := range now.Instances {
		host, port, _ := net.SplitHostPort(each.Address)
		row := map[string]string{"INSTANCE": each.Name, "TYPE": "NATIVEHA", "ROLE": roleWords[each.Role],
			"REPLADDR": host + "(" + port + ")", "HASTATUS": health(each)}
		if each.Address == "" { // a group of one
			row["REPLADDR"] = ""
		}
		if each.Name == now.Name {
			row["HAINITDA"], row["HAINITTI"] = objdef.MQDate(now.ActiveAt), objdef.MQTime(now.ActiveAt)
			row["HAINITL"] = LogPosition(now.ActiveIndex)
		} else {
			row["BACKLOG"] = strconv.FormatUint(api.Kilobytes(each.Backlog), 10)
			row["CONNACTV"], row["INSYNC"] = yesNo(each.ConnectedActive), yesNo(each.InSync)
		}
		rows = append(rows, row)
	}
	switch kind, _ := r.Command().Get("NHATYPE"); kind {
	case "GROUP":
		rows = i.groupRows()
	case "ALL":
		for _, row := range rows {
			row["NHATYPE"] = "INSTANCE"
		}
		rows = append(rows, i.groupRows()...)
	}
	selection := command.Select(r.Command(), []string{"INSTANCE", "TYPE", "ROLE", "NHATYPE", "GRPNAME", "GRPROLE"}, nil)
	return command.OrElse(command.ShowRows(r.Command(), "QMSTATUS", selection, rows),
		command.Failed(mqi.MQRCCF_Q_MGR_STATUS_NOT_FOUND, command.MsgNotFound, i.opt.QueueManager))
}

// health is the value of HASTATUS.
func health(s replica.InstanceStatus) string {
	switch {
	case s.Role == replica.RoleActive, s.ConnectedActive && s.InSync:
		return "NORMAL"
	case !s.ConnectedActive:
		return "DISCONNECTED"
	case s.Free == 0:
		return "DISKFULL"
	}
	return "SYNCHRONIZING"
}

// LogPosition writes a log index in the form of a log sequence number.
func LogPosition(index uint64) string {
	return fmt.Sprintf("<%d:%d:%d:%d>", uint16(index>>48), uint16(index>>32), uint16(index>>16), uint16(index))
}

func yesNo(b bool) string {
	if b {
		return "YES"
	}
	return "NO"
}
