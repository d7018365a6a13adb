package web

import (
	"net/http"
	"strings"
	"testing"
)

func TestInstallationAndFinalSlashes(t *testing.T) {
	s := newServer(t)
	const installed = `{"installation":[{"name":"Installation1","platform":"unix","version":"9.4.1.0"}]}`
	for path, want := range map[string]string{
		"/ibmmq/rest/v2/admin/installation":               installed,
		"/ibmmq/rest/v1/admin/installation/":              installed,
		"/ibmmq/rest/v3/admin/installation/Installation1": installed,
		"/ibmmq/rest/v3/admin/qmgr/":                      `"name":"QM1"`,
		"/ibmmq/rest/v3/admin/qmgr/QM1/":                  `"name":"QM1"`,
	} {
		if w := request(s, true, "GET", path, "", ""); w.Code != http.StatusOK || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
	for _, path := range []string{"/ibmmq/rest/v2/admin/installation/Other", "/ibmmq/rest/v3/admin/qmgr/QM1%2F"} {
		if w := request(s, true, "GET", path, "", ""); w.Code != http.StatusNotFound {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
	w := request(s, true, "POST", "/ibmmq/rest/v2/admin/action/qmgr/QM1/mqsc/", "application/json", runCommand("DEFINE QLOCAL(SLASH)"))
	if !strings.Contains(w.Body.String(), "AMQ8006I") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}
