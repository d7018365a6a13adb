package web

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

func retainOn(t *testing.T, s *Server, topics ...string) {
	conn, err := s.opt.Manager.Connect(t.Context(), auth.System("mqm"), qmgr.ConnectOptions{ApplName: "feed"})
	check(t, err)
	for _, topic := range topics {
		od, md, pmo := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultPMO()
		od.Version, od.ObjectType, od.ObjectString, md.Format, pmo.Options = 4, mqi.MQOT_TOPIC, topic, "MQSTR", mqi.MQPMO_RETAIN
		check(t, conn.Put1(t.Context(), &od, &md, &pmo, []byte("secret")))
	}
}

func TestBranchesNeedDisplayAndValuesNeedSubscribe(t *testing.T) {
	h := newHTTPS(t)
	retainOn(t, h.Server, "a/1", "b/1")
	command(t, h.Server, "DEFINE TOPIC(A) TOPICSTR('a')")
	command(t, h.Server, "SET AUTHREC OBJTYPE(TOPIC) PROFILE(A) PRINCIPAL('monitor') AUTHADD(DSP)")
	command(t, h.Server, "SET AUTHREC OBJTYPE(TOPIC) PROFILE(A) PRINCIPAL('app') AUTHADD(SUB)")
	h.want(200, "monitor", "GET", "/qmgrd/branches?topic=a", "")
	for _, path := range []string{"branches", "branches?topic=b", "branches?topic=missing", "retained?topic=a/1"} {
		h.want(403, "monitor", "GET", "/qmgrd/"+path, "")
	}
	h.want(403, "app", "GET", "/qmgrd/branches?topic=a", "")
	h.want(403, "app", "GET", "/qmgrd/retained?topic=b/1", "")
	h.want(404, "app", "GET", "/qmgrd/retained?topic=a/%23", "")
	for _, step := range []string{"TOPIC(A) SUB(DISABLED)", "TOPIC(A) SUB(ENABLED)", "QLOCAL(SYSTEM.RETAINED.PUB.QUEUE) GET(DISABLED)"} {
		command(t, h.Server, "ALTER "+step)
		if _, text := h.send("app", "GET", "/qmgrd/retained?topic=a/1", ""); strings.Contains(text, "secret") != strings.Contains(step, "ENABLED") {
			t.Errorf("%s: %s", step, text)
		}
	}
}

func TestScrapeChoosesItsTopics(t *testing.T) {
	s := newServer(t)
	retainOn(t, s, "a/1/x", "a/2", "ab")
	command(t, s, "DEFINE SUB(S) TOPICSTR('a/2') DESTCLAS(MANAGED)")
	series := regexp.MustCompile(`(?m)^ibmmq_(?:topic_publisher_count|\w+ages_received){.*topic="(a.*?)"`)
	for query, want := range map[string]string{
		"": "a a/1 a/1/x a/2 ab a/2 a/2", "topic=a/1/x": "a/1/x", "topic=a/*,!a/1*": "a/2 a/2 a/2", "topic=!a/*": "a ab", "topic=!*": "",
	} {
		body := request(s, true, http.MethodGet, "/metrics?"+query, "", "").Body.String()
		var got []string
		for _, match := range series.FindAllStringSubmatch(body, -1) {
			got = append(got, match[1])
		}
		if strings.Join(got, " ") != want || !strings.Contains(body, `branch_retained_bytes{branch="a",platform="UNIX",qmgr="QM1"} 12`) {
			t.Errorf("%s: %q, want %q and the branch", query, got, want)
		}
	}
	for _, list := range []string{"", "a*b", "a/%23", "a/%2B/b", "a%"} {
		if w := request(s, true, http.MethodGet, "/metrics?topic="+list, "", ""); w.Code != http.StatusBadRequest {
			t.Errorf("%q: status %d", list, w.Code)
		}
	}
}

func TestDocumentedScrapeDoesNotGrowWithTheTree(t *testing.T) {
	s := newServer(t)
	var series [2]int
	for round := range series {
		for i := round * 60; i < round*60+60; i++ {
			retainOn(t, s, fmt.Sprint("leak/", i), fmt.Sprint(i))
			command(t, s, fmt.Sprintf("DEFINE SUB(S%d) TOPICSTR('subs/%d') DESTCLAS(MANAGED)", i, i))
		}
		series[round] = strings.Count(request(s, true, http.MethodGet, "/metrics?topic=!*&queue=!SYSTEM.MANAGED.*", "", "").Body.String(), "qmgr=")
	}
	if series[0] != series[1] || series[0] == 0 {
		t.Errorf("series: %v", series)
	}
}
