package operations_test

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// The first case of alerts_test.yml expects silence, so it must have the series that each alert reads.
func TestEveryAlertIsTestedFiringAndSilent(t *testing.T) {
	rules, err := os.ReadFile(assets + "alerts.yml")
	must(t, err)
	tests, err := os.ReadFile(assets + "alerts_test.yml")
	must(t, err)
	for _, alert := range regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(string(rules), -1) {
		if !strings.Contains(string(tests), `alertname="`+alert[1]+`"`) {
			t.Errorf("no case fires %s", alert[1])
		}
	}
	healthy, _, _ := strings.Cut(string(tests), "promql_expr_test")
	for _, metric := range regexp.MustCompile(`(ibmmq|qmgrd)_\w+`).FindAllString(string(rules), -1) {
		if !strings.Contains(healthy, metric) {
			t.Errorf("the healthy queue manager lacks %s", metric)
		}
	}
}
