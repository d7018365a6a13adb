package web

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

func TestScrapeChoosesItsQueues(t *testing.T) {
	s := newServer(t)
	qmgrtest.MustRun(t, s.opt.Manager, "mqm", "DEFINE QLOCAL(A)", "DEFINE QLOCAL(A.1)", "DEFINE QLOCAL('b%')", "DEFINE QLOCAL(DEAD)",
		"ALTER QMGR DEADQ(DEAD)")
	depth := regexp.MustCompile(`ibmmq_queue_depth{.*queue="(.*?)"`)
	for query, want := range map[string]string{
		"queue=A": "A", "queue=a": "", "queue=A*,A.1": "A A.1", "queue=b%25&queue=DEAD": "DEAD b%", "queue=!A.*,A*": "A",
		"queue=%21SYSTEM.%2A": "A A.1 DEAD b%", "queue=!*": "", "other=%;&queue=A": "A",
	} {
		w := request(s, true, http.MethodGet, "/metrics?"+query, "", "")
		var got []string
		for _, match := range depth.FindAllStringSubmatch(w.Body.String(), -1) {
			got = append(got, match[1])
		}
		if strings.Join(got, " ") != want || !strings.Contains(w.Body.String(), "qmgrd_dead_letter_messages{") {
			t.Errorf("%s: status %d and %q; want %q and the dead letters", query, w.Code, got, want)
		}
		if warning := w.Header().Get("Warning"); (warning != "") != strings.Contains(query, "other") {
			t.Errorf("%s: warning %q", query, warning)
		}
	}
}

func TestScrapeRefusesBadQueueNames(t *testing.T) {
	s := newServer(t)
	for _, list := range []string{"", "!", "A,", "A*B", "**", "A+B", "A;B", "A%", "A%0A", strings.Repeat("A", 49), strings.Repeat("A,", 200) + "A"} {
		if w := request(s, true, http.MethodGet, "/metrics?queue="+list, "", ""); w.Code != http.StatusBadRequest {
			t.Errorf("%q: status %d", list, w.Code)
		}
	}
}

func FuzzScrapedQueues(f *testing.F) {
	f.Add("queue=A*,!A.B&other=%&queue=%25&topic=a/*,!a/b")
	f.Fuzz(func(t *testing.T, query string) {
		if _, err := scrapeOptions(http.Header{}, query); err != nil && len(err.Error()) > 1000 {
			t.Errorf("the error has %d bytes", len(err.Error()))
		}
		if _, err := scrapeOptions(http.Header{}, query+"&queue=*A"); err == nil {
			t.Error("a bad name was accepted")
		}
	})
}
