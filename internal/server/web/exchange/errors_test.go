package exchange

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// What the door says of an error never holds its cause: that is for the log.
func TestErrorsHideCauses(t *testing.T) {
	p := ProblemOf(mqi.Wrap("MQPUT", "Q", mqi.MQRC_RESOURCE_PROBLEM, errors.New("/secret/path: no space")))
	if strings.Contains(p.Message, "secret") || p.RC != mqi.MQRC_RESOURCE_PROBLEM || p.Status != http.StatusInsufficientStorage {
		t.Errorf("%+v %d", p, p.Status)
	}
	for object, want := range map[string]string{"Q": "MQPUT of Q ended", "": "MQPUT ended"} { // of a broken connection none is known
		if p := ProblemOf(mqi.E("MQPUT", object, mqi.MQRC_CONNECTION_BROKEN)); !strings.Contains(p.Message, want) {
			t.Errorf("%q: %s", object, p.Message)
		}
	}
	if p := ProblemOf(errors.New("/secret/path")); strings.Contains(p.Message, "secret") || p.Status != 500 {
		t.Errorf("%+v", p)
	}
	for id, row := range problems {
		if row.status == 0 || row.explanation == "" || row.action == "" {
			t.Errorf("%s has an empty cell", id)
		}
	}
}

func TestEveryRefusalHasARow(t *testing.T) {
	server, _ := filepath.Glob("../*.go")
	parts, _ := filepath.Glob("../*/*.go")
	files, found := append(server, parts...), 0
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range regexp.MustCompile(`Refuse\("(MQWB\w+)"`).FindAllSubmatch(text, -1) {
			found++
			if _, listed := problems[string(match[1])]; !listed {
				t.Errorf("%s uses %s", name, match[1])
			}
		}
	}
	if found == 0 {
		t.Error("no refusals were found")
	}
}
