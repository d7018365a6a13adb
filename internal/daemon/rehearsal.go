package daemon

import (
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/daemon/nativeha"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
)

// A rehearsal has the name, definitions and messages of a queue manager that is live elsewhere, so it must reach nobody.

var errRehearsal = errors.New("a rehearsal runs no message channels, services or flows, and opens only the port of --listen")

// isolation returns errRehearsal or nil.
func (p *process) isolation() error {
	if p.cfg.Rehearsal {
		return errRehearsal
	}
	return nil
}

// configureRehearsal withdraws what the original's configuration would start.
func (p *process) configureRehearsal() error {
	if !p.cfg.Rehearsal {
		return nil
	}
	if p.opt.HTTP != "" {
		return fmt.Errorf("--http: %w", errRehearsal)
	}
	p.opt.NoAutoStart, p.opt.Container, p.opt.Dev = true, false, false
	p.cfg.NativeHA, p.cfg.HTTPSAddress, p.cfg.MQSCConfig = nativeha.Config{}, "", ""
	p.cfg.Warnings = append(p.cfg.Warnings, errRehearsal.Error())
	return nil
}

// addRehearsal must follow addFlows.
func (p *process) addRehearsal(f *features) error {
	if !p.cfg.Rehearsal {
		return nil
	}
	commands := executor.In(&f.options).Commands
	for i, c := range commands {
		if c.Verb == "START" && (c.Object == "FLOW" || c.Object == "CHINIT") {
			commands[i].Run = func(*executor.Request) *attr.Reply {
				return command.Failed(mqi.MQRCCF_COMMAND_FAILED, command.MsgConflict, p.opt.Name, errRehearsal.Error())
			}
		}
	}
	return nil
}
