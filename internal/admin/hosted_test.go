package admin_test

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/hosted"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

// START and STOP LISTENER without a name mean the default listener, as the MQSC reference says.
func TestDefaultListener(t *testing.T) {
	r := qmgrtest.NewRig(t)
	r.OK("START LISTENER")
	r.Refuse("AMQ8730W", "START LISTENER")
	rows := strings.Join(r.Show("DISPLAY LSSTATUS(*) ALL"), "\n")
	if !strings.Contains(rows, "SYSTEM.DEFAULT.LISTENER.TCP") || !strings.Contains(rows, "CONTROL(MANUAL)") || r.Ports.Started["SYSTEM.DEFAULT.LISTENER.TCP"] != ":1414" {
		t.Errorf("status: %s", rows)
	}
	r.OK("STOP LISTENER")
	r.Refuse("AMQ8731W", "STOP LISTENER")
}

// slowPrograms take their time to end.
type slowPrograms struct{ fakePrograms }

func (*slowPrograms) Stop(hosted.ServiceSpec) error { return nil }

// A service that was told to stop is not told twice.
func TestStopServiceTwice(t *testing.T) {
	r := qmgrtest.NewRig(t, func(o *qmgr.Options) { o.Services = &slowPrograms{} })
	r.OK("DEFINE SERVICE(S) SERVTYPE(SERVER) STARTCMD('/bin/prog') STOPCMD('/bin/stop')")
	r.OK("START SERVICE(S)")
	r.OK("STOP SERVICE(S)")
	r.Refuse("AMQ8736E", "STOP SERVICE(S)")
	r.OK("STOP SERVICE(S) IGNSTATE(YES)")
}

func TestStartOfAStoppingServiceIsNotIgnored(t *testing.T) {
	r := qmgrtest.NewRig(t, func(o *qmgr.Options) { o.Services = &slowPrograms{} })
	r.OK("DEFINE SERVICE(S) SERVTYPE(SERVER) STARTCMD('/bin/prog') STOPCMD('/bin/stop')")
	r.OK("START SERVICE(S)")
	r.OK("START SERVICE(S) IGNSTATE(YES)")
	r.OK("STOP SERVICE(S)")
	r.Refuse("AMQ8737W", "START SERVICE(S) IGNSTATE(YES)")
}

// slowPorts calls duringStop while a listener is stopping.
type slowPorts struct {
	hosted.ListenerHost
	duringStop func()
}

func (p *slowPorts) Stop(name string) error {
	p.duringStop()
	return p.ListenerHost.Stop(name)
}

func TestStartOfAStoppingListenerIsNotIgnored(t *testing.T) {
	ports := &slowPorts{}
	r := qmgrtest.NewRig(t, func(o *qmgr.Options) { ports.ListenerHost, o.Listeners = o.Listeners, ports })
	var reply string
	ports.duringStop = func() { reply = qmgrtest.ReplyText(r.Command("START LISTENER IGNSTATE(YES)")) }
	r.OK("START LISTENER")
	r.OK("START LISTENER IGNSTATE(YES)")
	r.OK("STOP LISTENER")
	if !strings.Contains(reply, "AMQ8730W") {
		t.Errorf("START during the stop: got %q, want AMQ8730W", reply)
	}
}
