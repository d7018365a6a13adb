package lint

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// mqrc answers from these two tables.
func TestEveryMessageIdentifierIsExplained(t *testing.T) {
	replies := map[string]bool{}
	for _, id := range attr.MessageIDs() {
		replies[strings.TrimRight(id, "IWEST")] = true
	}
	literal, found := regexp.MustCompile(`"(AMQ\d{4})`), 0
	for _, root := range []string{"cmd", "internal"} {
		err := filepath.WalkDir(root, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
				return err
			}
			text, err := os.ReadFile(name)
			for _, match := range literal.FindAllSubmatch(text, -1) {
				found++
				if _, ok := obs.Explain(string(match[1])); !ok && !replies[string(match[1])] {
					t.Errorf("%s: add %s to internal/base/obs/amq.go", name, match[1])
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if found < 200 {
		t.Errorf("found only %d identifiers", found)
	}
}
