package web

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// completeCommand accepts two forms that REST administration libraries send and MQSC does not have.
func (s *Server) completeCommand(c *mqsc.JSONCommand) {
	switch strings.ToUpper(c.Command + " " + c.Qualifier) {
	case "DISPLAY CMDSERV":
		c.Qualifier, c.Name, c.ResponseParameters = "qmstatus", "", []string{"cmdserv"}
	case "ALTER CHANNEL":
		for key := range c.Parameters {
			if strings.EqualFold(key, "chltype") {
				return
			}
		}
		if _, channelType := s.opt.Manager.ServerConn(c.Name); channelType != "" && c.Parameters != nil {
			c.Parameters["chltype"] = channelType
		}
	}
}
