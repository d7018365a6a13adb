package web

import (
	"net/http"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

type installation struct {
	Name     string `json:"name"`
	Platform string `json:"platform"`
	Version  string `json:"version"`
}

// getInstallation reports the version of IBM MQ whose commands the queue manager implements.
func (s *Server) getInstallation(w http.ResponseWriter, r *http.Request) error {
	if name := r.PathValue("name"); name != "" && !strings.EqualFold(name, paths.InstallationName) {
		return exchange.Refuse("MQWB9107E", "no installation %s: this one is %s", exchange.Clip(name), paths.InstallationName)
	}
	version := dottedVersion(s.opt.Manager.QmgrDef().Get("VERSION"))
	exchange.WriteJSON(w, http.StatusOK, map[string][]installation{"installation": {{paths.InstallationName, "unix", version}}})
	return nil
}

// dottedVersion turns VVRRMMFF into V.R.M.F.
func dottedVersion(digits string) string {
	var parts []string
	for ; len(digits) >= 2; digits = digits[2:] {
		n, _ := strconv.Atoi(digits[:2])
		parts = append(parts, strconv.Itoa(n))
	}
	return strings.Join(parts, ".")
}
