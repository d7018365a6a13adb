package executor

import (
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/hosted"
)

// ListenOption is the name by which MQSC shows, stops and starts the port of qmgrd start --listen. No LISTENER object defines that port.
const ListenOption = "SYSTEM.LISTENER.COMMAND.LINE"

// orListenOption extends the handler of START or STOP LISTENER to ListenOption. Only administrators can use that name,
// because it has no authority records.
func orListenOption(handler func(*Request) *attr.Reply) func(*Request) *attr.Reply {
	return func(x *Request) *attr.Reply {
		status := x.m.Supervisor().CommandLine.Load()
		if x.c.Name != ListenOption || status == nil || !x.Identity().Admin || x.m.Lookup(objdef.ClassListener, ListenOption) != nil {
			return handler(x)
		}
		if failure := switchListenOption(x.m.Supervisor(), x.c, status); failure != nil {
			return failure
		}
		return x.Success(ListenOption)
	}
}

// switchListenOption opens or closes the port, whose current status the caller has read. A closed port keeps its address in the status.
func switchListenOption(s *hosted.Supervisor, c *attr.Command, status *hosted.Status) *attr.Reply {
	for _, key := range []string{"TRPTYPE", "PORT", "IPADDR", "LUNAME"} {
		if !objdef.Blank(command.ParamOf(c, key)) {
			return command.Conflict(mqi.MQRCCF_PARM_CONFLICT, ListenOption, "its address is that of qmgrd start --listen; omit "+key)
		}
	}
	start, isOpen := c.Verb == "START", status.State != ""
	switch {
	case start == isOpen && command.Yes(c, "IGNSTATE"):
	case start && isOpen:
		return command.Failed(mqi.MQRCCF_LISTENER_RUNNING, command.MsgListenerActive, ListenOption)
	case !start && !isOpen:
		return command.Failed(mqi.MQRCCF_LISTENER_STOPPED, command.MsgListenerIdle, ListenOption)
	case start:
		bound, err := s.Listeners.Start(hosted.CommandLineListener, status.Address, 0)
		if err != nil {
			return command.Conflict(mqi.MQRCCF_LISTENER_NOT_STARTED, ListenOption, "cannot listen on "+status.Address+": "+err.Error())
		}
		s.CommandLine.Store(new(s.Listening(bound)))
	default:
		if err := s.Listeners.Stop(hosted.CommandLineListener); err != nil {
			return command.Conflict(mqi.MQRCCF_LISTENER_STILL_ACTIVE, ListenOption, err.Error())
		}
		s.CommandLine.CompareAndSwap(status, &hosted.Status{Address: status.Address})
	}
	return nil
}
