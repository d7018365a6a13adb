// Package command has what every command handler needs: replies, message ids, WHERE filters and status rows.
package command

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

func ParamOf(c *attr.Command, k string) string {
	v, _ := c.Get(k)
	return v
}

// Interrupted is the reply when the caller's context ended before a command could begin.
func Interrupted(err error) *attr.Reply {
	return Failed(mqi.MQRC_CONNECTION_BROKEN, MsgUnexpected, err.Error()+"; nothing was changed")
}

func Failed(rc mqi.RC, id string, inserts ...string) *attr.Reply {
	return &attr.Reply{CC: int32(mqi.CCFailed), RC: int32(rc), Msgs: []attr.Message{{ID: id, Inserts: inserts}}}
}

func Done(id string, inserts ...string) *attr.Reply {
	return &attr.Reply{Msgs: []attr.Message{{ID: id, Inserts: inserts}}}
}

// WithWarnings returns r with the warnings after its messages, and leaves r unchanged. It skips the warnings that r
// already has, as a reply merged from a group's members does.
func WithWarnings(r *attr.Reply, warnings []attr.Message) *attr.Reply {
	if len(warnings) == 0 {
		return r
	}
	out := *r
	out.Msgs = slices.Clone(r.Msgs)
	for _, w := range warnings {
		if !slices.ContainsFunc(r.Msgs, func(m attr.Message) bool { return m.ID == w.ID && slices.Equal(m.Inserts, w.Inserts) }) {
			out.Msgs = append(out.Msgs, w)
		}
	}
	return &out
}

// Refused turns an error of a verb into a reply.
func Refused(err error, id string, inserts ...string) *attr.Reply {
	_, rc := mqi.Reason(err)
	return Failed(rc, id, inserts...)
}

// WrongType is the refusal of a command whose object is of another type of its name space.
func WrongType(name string, is, wanted attr.Kind) *attr.Reply {
	return Failed(mqi.MQRCCF_OBJECT_WRONG_TYPE, MsgWrongType, name, string(is), string(wanted))
}

func NotFoundOf(c objdef.Class, name string) *attr.Reply {
	if c == objdef.ClassChannel || c == objdef.ClassClntconn {
		return Failed(mqi.MQRCCF_CHANNEL_NOT_FOUND, MsgChannelNotFound, name)
	}
	return Failed(mqi.MQRC_UNKNOWN_OBJECT_NAME, MsgNotFound, name)
}

// Conflict is the refusal of values that do not go together; text says which and what to do.
func Conflict(rc mqi.RC, name, text string) *attr.Reply { return Failed(rc, MsgConflict, name, text) }

// Yes reports whether an option of the form KEY(YES) or a bare word was given.
func Yes(c *attr.Command, key string) bool {
	v, ok := c.Get(key)
	return ok && (v == "YES" || v == "")
}

// RefuseClientID is for STOP CHANNEL on channels other than AMQP and MQTT channels, where CLIENTID would otherwise stop every instance.
func RefuseClientID(c *attr.Command) *attr.Reply {
	if objdef.Blank(ParamOf(c, "CLIENTID")) {
		return nil
	}
	return Conflict(mqi.MQRCCF_PARM_CONFLICT, c.Name, "CLIENTID applies only to an AMQP channel or an MQTT channel; use CONNAME to select instances")
}
