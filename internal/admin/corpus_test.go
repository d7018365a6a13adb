package admin_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

var corpusHeader = regexp.MustCompile(`commands: (\d+|\?), syntax errors: (\d+|\?), failed: (\d+|\?)`)

// pinned are the counts of the scripts whose headers leave them open: 27 on a queue manager outside a group
// (internal/mqsc/attr/effects/prose/qsg.md), 31 by our decisions on what public sources do not settle.
var pinned = map[string]string{"27-queue-sharing-group.mqsc": "5 0 3", "31-uncertain.mqsc": "13 7 1"}

// Every script of the corpus gives the counts of its header on a fresh queue manager.
func TestCorpus(t *testing.T) {
	files, err := filepath.Glob("../../testdata/mqsc/corpus/*.mqsc")
	if err != nil || len(files) < 31 {
		t.Fatalf("corpus: %d files, %v", len(files), err)
	}
	for _, f := range files {
		t.Run(filepath.Base(f), func(t *testing.T) {
			text, err := os.ReadFile(f)
			if err != nil {
				t.Fatal(err)
			}
			h := corpusHeader.FindSubmatch(text)
			if h == nil {
				t.Fatal("no header")
			}
			want := fmt.Sprintf("%s %s %s", h[1], h[2], h[3])
			if w, ok := pinned[filepath.Base(f)]; ok {
				want = w
			}
			out, res := qmgrtest.NewRig(t).Script(string(text))
			if got := fmt.Sprintf("%d %d %d", res.Commands, res.SyntaxErrors, res.Failed); got != want {
				t.Errorf("commands, syntax errors, failed: %s, want %s\n%s", got, want, out)
			}
		})
	}
}
