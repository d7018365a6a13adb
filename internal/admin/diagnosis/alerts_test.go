package diagnosis

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v2"

	"github.com/qmgrd/qmgrd/internal/admin/manual"
)

var update = flag.Bool("update", false, "rewrite docs/reference/alerts.md")

const updateAlerts = "go test ./internal/admin/diagnosis -run Alert -update"

const alertsIntroduction = `# Alerts

<!-- Written by "` + updateAlerts + `" from packaging/monitoring/alerts.yml. Do not edit. -->

These are the [packaged alert rules](../monitoring.md#set-up-a-scrape) for Prometheus. An alert fires once its condition has held for the
time under "After". In its summary, a word in italics stands for a label, and *N* for a value.
` + "`qmgrd help`" + ` with the name of an alert prints the remedy.

| Alert | Severity | After | Summary | Remedy |
|---|---|---|---|---|
`

type alertRule struct {
	Alert, For  string
	Labels      struct{ Severity string }
	Annotations struct{ Summary string }
}

func packagedAlerts(t *testing.T) (alerts []alertRule) {
	text, err := os.ReadFile(repository + "packaging/monitoring/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	var file struct{ Groups []struct{ Rules []alertRule } }
	if err := yaml.Unmarshal(text, &file); err != nil {
		t.Fatal(err)
	}
	for _, group := range file.Groups {
		alerts = append(alerts, group.Rules...)
	}
	alerts = slices.DeleteFunc(alerts, func(r alertRule) bool { return r.Alert == "" }) // recording rules
	slices.SortFunc(alerts, func(a, b alertRule) int { return cmp.Compare(a.Alert, b.Alert) })
	return alerts
}

// withPlaceholders turns the template of a summary into Markdown.
func withPlaceholders(summary string) string {
	for _, step := range [][2]string{
		{`\{\{ with .*\{\{ end \}\}`, ""},
		{`\{\{ \$labels\.(\w+) \}\}`, "*$1*"},
		{`\{\{ \$value \| humanizePercentage \}\}`, "*N*%"},
		{`\{\{ \$value \| humanizeDuration \}\}`, "*N* seconds"},
		{`\{\{ \$value \| humanize\w* \}\}B`, "*N* bytes"},
		{`\{\{ \$value[^}]*\}\}`, "*N*"},
	} {
		summary = regexp.MustCompile(step[0]).ReplaceAllString(summary, step[1])
	}
	return summary
}

func TestManualListsEveryAlert(t *testing.T) {
	const path = repository + "docs/reference/alerts.md"
	pages := manual.New(os.DirFS(repository + "docs"))
	var table strings.Builder
	table.WriteString(alertsIntroduction)
	for _, r := range packagedAlerts(t) {
		section, _ := SectionOfAlert(r.Alert)
		remedy, found := pages.Page(section)
		if section == "" || !found {
			t.Fatalf("%s needs a row in problems.go and a section in docs/reference/problems.md", r.Alert)
		}
		summary := withPlaceholders(r.Annotations.Summary)
		if strings.ContainsAny(summary, "{|") {
			t.Fatalf("withPlaceholders does not know the template of %s: %s", r.Alert, summary)
		}
		_, anchor, _ := strings.Cut(section, "#")
		_, heading, _ := strings.Cut(remedy.Title, ": ")
		fmt.Fprintf(&table, "| %s | %s | %s | %s | [%s](problems.md#%s) |\n",
			r.Alert, r.Labels.Severity, cmp.Or(r.For, "at once"), summary, heading, anchor)
	}
	if *update {
		if err := os.WriteFile(path, []byte(table.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if have, err := os.ReadFile(path); err != nil || string(have) != table.String() {
		t.Errorf("docs/reference/alerts.md is out of date; run %s (%v)", updateAlerts, err)
	}
}
