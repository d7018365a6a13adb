package version

import (
	"os"
	"regexp"
	"testing"
)

func TestChangelogBeginsWithThisVersion(t *testing.T) {
	text, err := os.ReadFile("../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	if newest := regexp.MustCompile(`(?m)^## \d\S*`).Find(text); string(newest) != "## "+Version {
		t.Errorf("the changelog's newest release is %q, but the version is %s", newest, Version)
	}
}
