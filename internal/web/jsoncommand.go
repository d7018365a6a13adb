package web

import (
	"net/http"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/textfile"
)

// readJSON reads a JSON body, which may be a file as an editor saved it.
func readJSON(r *http.Request, limit int64) ([]byte, error) {
	body, err := readBody(r, limit)
	if err != nil {
		return nil, err
	}
	if body, err = textfile.JSON(body); err != nil {
		return nil, refuse("MQWB9103E", "the body is not JSON: %v", err)
	}
	return body, nil
}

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
