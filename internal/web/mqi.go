package web

import (
	"io"
	"net/http"
)

// MQIProtocol is the Upgrade token of POST /qmgrd/mqi.
const MQIProtocol = "qmgrd-mqi"

// postMQI switches the connection to the client protocol, so that local tools get the whole MQI without a listener.
func (s *Server) postMQI(w http.ResponseWriter, r *http.Request) error {
	if s.opt.ServeMQI == nil || identityOf(r).Origin != "local" || r.Header.Get("Upgrade") != MQIProtocol {
		return refuse("MQWB0104E", "this path needs the local socket and the header Upgrade: %s", MQIProtocol)
	}
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, err := io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: "+MQIProtocol+"\r\n\r\n"); err == nil {
		s.opt.ServeMQI(conn, identityOf(r))
	}
	return nil
}
