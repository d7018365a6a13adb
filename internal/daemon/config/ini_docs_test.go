package config

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestEveryIniKeyIsDocumented(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/qm-ini.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := strings.ToLower(string(page))
	for _, key := range slices.AppendSeq(slices.Collect(maps.Keys(iniKeys)), maps.Keys(securityKeys)) {
		if !strings.Contains(rows, "| "+strings.Replace(key, ".", " | ", 1)+" |") {
			t.Errorf("docs/reference/qm-ini.md has no row for %s", key)
		}
	}
}
