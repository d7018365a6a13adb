package web

import (
	"strings"
	"testing"
)

func TestErrorsHaveIBMsIdentifiers(t *testing.T) {
	h := newHTTPS(t)
	const qmgrs = "/ibmmq/rest/v2/admin/qmgr"
	display := func(name, attribute string) string {
		return `{"type":"runCommandJSON","command":"display","qualifier":"qlocal","name":"` + name + `","responseParameters":["` + attribute + `"]}`
	}
	for _, c := range []struct {
		status                   int
		user, method, path, body string
		cookie, want             string
	}{
		{401, "", "GET", qmgrs, "", "", "MQWB0104E"},
		{401, "app:wrong", "GET", qmgrs, "", "", "MQWB0104E"},
		{401, "", "GET", qmgrs, "", loginCookie + "=old", "MQWB0112E"},
		{403, "app", "GET", "/metrics", "", "", "MQWB0103E"},
		{400, "admin", "POST", mqscPath, display("Q", "colour"), "", "MQWB0120E"},
		{200, "admin", "POST", mqscPath, display("Q", "maxdepth"), "", `"maxdepth":5000`},
		{200, "admin", "POST", mqscPath, display("no name", "maxdepth"), "", "AMQ8405I"},
		{400, "admin", "POST", mqscPath, "{", "", "MQWB9103E"},
	} {
		if _, text := h.want(c.status, c.user, c.method, c.path, c.body, "Cookie", c.cookie); !strings.Contains(text, c.want) {
			t.Errorf("want %s: %s", c.want, text)
		}
	}
}
