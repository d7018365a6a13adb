package executor

import (
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

const (
	// MsgSecurityWarning is logged, and added to the reply of a command that succeeds.
	MsgSecurityWarning = attr.MsgSecurityWarning
	msgRefreshFailed   = "AMQ8996E"
)

// refreshSecurity runs REFRESH SECURITY: with TYPE(SSL) for the keys, and otherwise for everything else.
func (x *Request) refreshSecurity() *attr.Reply {
	m := x.m
	if typ, _ := x.c.Get("TYPE"); typ == "SSL" {
		return x.refreshKeys()
	}
	if name := m.QmgrDef().Get("CONNAUTH"); !objdef.Blank(name) {
		if d, err := m.Access().ConnAuthObject(name); d == nil {
			return command.NotFoundOf(objdef.ClassAuthinfo, name)
		} else if err != nil {
			return command.WrongType(name, d.Kind, "AUTHINFO(IDPWOS)")
		}
	}
	if err := m.Access().Load(x.ctx); err != nil {
		return x.refreshFailed(err.Error() + ". The previous users and settings remain in use.")
	}
	if why := m.Access().ConnAuth().Broken; why != "" {
		return x.refreshFailed(why + ". Clients are refused until this is corrected.")
	}
	return x.Success(m.Name())
}

func (x *Request) refreshKeys() *attr.Reply {
	warnings, err := x.m.Access().ReloadTLS()
	if err != nil {
		return x.refreshFailed(err.Error() + ". The previous keys remain in use.")
	}
	x.warnings = warnings
	return x.Success(x.m.Name())
}

func (x *Request) refreshFailed(why string) *attr.Reply {
	x.m.Log().Error().Str(obs.FieldAMQ, msgRefreshFailed).Msg("REFRESH SECURITY failed: " + why)
	return command.Failed(mqi.MQRCCF_COMMAND_FAILED, msgRefreshFailed, why)
}
