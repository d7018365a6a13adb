package web

import (
	"io"
	"net/http"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// postMQI switches the connection to the client protocol, so that local tools get the whole MQI without a listener.
func (s *Server) postMQI(w http.ResponseWriter, r *http.Request) error {
	if s.opt.ServeMQI == nil || exchange.IdentityOf(r).Origin != "local" || r.Header.Get("Upgrade") != paths.MQIProtocol {
		return exchange.Refuse("MQWB9104E", "this path needs the local socket and the header Upgrade: %s", paths.MQIProtocol)
	}
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return err
	}
	defer conn.Close()
	ccsid := paths.CCSIDHeader + ": " + strconv.Itoa(int(s.opt.Manager.CCSID()))
	if _, err := io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: "+paths.MQIProtocol+"\r\n"+ccsid+"\r\n\r\n"); err == nil {
		s.opt.ServeMQI(conn, exchange.IdentityOf(r), programPID(r))
	}
	return nil
}

// programPID returns the process on whose behalf the peer says it connects, or else the peer's own. Like an application
// name, it is only displayed: authority and the audit log use the peer's credentials.
func programPID(r *http.Request) int {
	if pid, err := strconv.ParseInt(r.Header.Get(paths.ProgramHeader), 10, 32); err == nil && pid > 0 {
		return int(pid)
	}
	return exchange.IdentityOf(r).PID
}
