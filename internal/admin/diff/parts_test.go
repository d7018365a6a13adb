package diff_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

var newSubID = regexp.MustCompile(`[0-9A-F]{16,48}`)

// Subscriptions are named by name, by SUBID and through their managed queues, directly and as the DEST of another.
func TestReportDoesNotDependOnThePartSize(t *testing.T) {
	m, service, _ := withSubscriptions(t, 6)
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		var script strings.Builder
		for range 40 {
			live := m.Lookup(objdef.ClassSub, fmt.Sprint("S", random.IntN(6))).Def()
			forms := []string{"DEFINE SUB({s}) TOPICSTR('t') DESTCLAS(MANAGED) REPLACE", "DEFINE SUB({s}) TOPICSTR('t') DEST({q})",
				"DEFINE SUB({s}) LIKE({t})", "ALTER SUB({s}) USERDATA('{t}')", "ALTER SUB SUBID({id}) USERDATA('id')", "DELETE SUB({s})",
				"DELETE SUB SUBID({id})", "DELETE QLOCAL({q})", "ALTER QLOCAL({q}) MAXDEPTH(7)", "DEFINE QALIAS({s}) TARGET({q}) REPLACE"}
			fmt.Fprintln(&script, strings.NewReplacer("{s}", fmt.Sprint("S", random.IntN(10)), "{t}", fmt.Sprint("S", random.IntN(10)),
				"{q}", live.Get("DEST"), "{id}", live.Get("SUBID")).Replace(forms[random.IntN(len(forms))]))
		}
		scripts := []diff.Script{{Name: "s", Text: []byte(script.String())}}
		var reports []string
		for _, service.PartSize = range []int{1, 3, 1000} {
			report, err := service.Predict(t.Context(), auth.System("root"), scripts)
			if err != nil || len(report.Changes) == 0 {
				t.Fatal(err, report)
			}
			text, _ := json.Marshal(report)
			reports = append(reports, newSubID.ReplaceAllString(string(text), "ID"))
		}
		if reports[0] != reports[2] || reports[1] != reports[2] {
			t.Fatalf("seed %d:\n%s\n%s", seed, &script, strings.Join(reports, "\n"))
		}
	}
}
