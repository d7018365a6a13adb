package portchannel

import (
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/admin/unapplied"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/hosted"
)

// readByPort are the attributes that a channel reads when it binds. Each connection reads the others.
var readByPort = []string{"LOCLADDR", "PORT", "BACKLOG", "SSLKEYR"}

// Running is the unapplied.Source of the open ports.
func (s *Set) Running(c *unapplied.Catalog) (runs []unapplied.Run) {
	for _, ch := range s.allChannels() {
		p := s.portOf(ch.Name)
		if p == nil {
			continue
		}
		reading := c.Reading(p.def, readByPort)
		if reading.Now == nil || reading.Now == p.def {
			continue
		}
		run := unapplied.Run{Key: unapplied.KeyOf(p.def), Read: []unapplied.Reading{reading}, Interrupts: "its old port closes"}
		if samePort(p.def, reading.Now) {
			run.Interrupts = unapplied.PortCloses
		}
		if err := s.unusable(reading.Now); err != nil {
			run.Obstacle = "it could not start again: " + err.Error()
		}
		runs = append(runs, run)
	}
	return runs
}

func samePort(a, b *objdef.Def) bool {
	return strings.TrimSpace(a.Get("PORT")) == strings.TrimSpace(b.Get("PORT"))
}

// restart moves a running channel to the address of its definition. Its clients stay connected. If it cannot bind the new
// address, it keeps the old one. The caller holds s.control.
func (s *Set) restart(r *executor.Request, d *objdef.Def) *attr.Reply {
	old := s.portOf(d.Name)
	if old == nil {
		return hosted.NoLongerRuns(d.Name)
	}
	ch, closesFirst := s.channel(d.Name), samePort(old.def, d)
	if closesFirst {
		s.closePort(ch)
	}
	err := s.listen(d)
	if err == nil {
		old.close()
		return r.Success(d.Name)
	}
	state := "It still listens on " + old.addr
	if !closesFirst {
		s.locked(func() { ch.failure = nil })
	} else if again := s.listen(old.def); again != nil {
		state = "It has lost its old address too, and keeps trying the new one"
		s.resume(d.Name)
	}
	return command.Failed(mqi.MQRCCF_BIND_FAILED, "AMQ9218E", fmt.Sprintf("Channel %s %v. %s.", d.Name, err, state))
}
