package channel

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

// A change of an attribute that is missing from the lists would be neither reported nor put into effect.
func TestEveryAttributeThatIsReadIsCompared(t *testing.T) {
	reads := regexp.MustCompile(`\.(?:text|number|duration)\("([A-Z]+)"`)
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range reads.FindAllSubmatch(text, -1) {
			found++
			if keyword := string(match[1]); !slices.Contains(readByRetrying, keyword) && !slices.Contains(readByOthers, keyword) {
				t.Errorf("%s reads %s, which no list in unapplied.go has", file, keyword)
			}
		}
	}
	if found == 0 {
		t.Error("the pattern finds no attribute")
	}
}
