package authtest

import (
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/xmitq"
	"github.com/qmgrd/qmgrd/mq"
)

// Each operation is tried without each authority that it needs, and then with all of them.
func TestRepairsNeedTheAuthorityOfTheirCalls(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.addUser("clerk")
	r.MQSC("ALTER QMGR CONNAUTH(FILE)\nREFRESH SECURITY\nDEFINE QLOCAL(FROM)\nDEFINE QLOCAL(TO)\nDEFINE QALIAS(ALIAS) TARGET(TO)\n" +
		"SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('clerk') AUTHADD(CONNECT,DSP)")
	const (
		browse, get  = "OBJTYPE(QUEUE) PROFILE(FROM) %s(BROWSE)", "OBJTYPE(QUEUE) PROFILE(FROM) %s(GET)"
		put, pass    = "OBJTYPE(QUEUE) PROFILE(TO) %s(PUT)", "OBJTYPE(QUEUE) PROFILE(TO) %s(PASSALL)"
		putA, passA  = "OBJTYPE(QUEUE) PROFILE(ALIAS) %s(PUT)", "OBJTYPE(QUEUE) PROFILE(ALIAS) %s(PASSALL)"
		messagesPath = "/qmgrd/messages/"
	)
	set := func(verb string, records ...string) {
		for _, record := range records {
			r.MQSC("SET AUTHREC PRINCIPAL('clerk') "+record, verb)
		}
	}
	md := mqi.DefaultMD()
	md, header := xmitq.Bury(&md, xmitq.DeadLetter{DestQName: "TO", Reason: mqi.MQRC_Q_FULL}, 1208)
	dead := mq.NewMessage(append(header, "salary"...))
	dead.Format, dead.Encoding = md.Format, md.Encoding
	for name, c := range map[string]struct {
		path, body string
		needs      []string
	}{
		"count":            {messagesPath + "count?queue=FROM", `{"all":true,"text":"salary","deadLetters":true}`, []string{browse}},
		"delete":           {messagesPath + "delete?queue=FROM", `{"all":true}`, []string{browse, get}},
		"move":             {messagesPath + "move?queue=FROM", `{"all":true,"to":"TO"}`, []string{browse, get, put, pass}},
		"move to an alias": {messagesPath + "move?queue=FROM", `{"all":true,"to":"ALIAS"}`, []string{browse, get, putA, passA}},
		"dry run of move":  {messagesPath + "move?queue=FROM", `{"all":true,"to":"TO","dryRun":true}`, []string{browse, get, put, pass}},
		"retry":            {messagesPath + "retry?queue=FROM", `{"all":true}`, []string{browse, get, put, pass}},
		"dry run of retry": {messagesPath + "retry?queue=FROM", `{"all":true,"dryRun":true}`, []string{browse, get, put, pass}},
		"MOVE QLOCAL":      {mqscPath, "MOVE QLOCAL(FROM) TOQLOCAL(TO) TYPE(ADD)\n", []string{browse, get, put, pass}},
	} {
		send := func() string {
			response, err := r.browser().Do(r.request("clerk", "POST", c.path, strings.NewReader(c.body)))
			check(t, err)
			defer response.Body.Close()
			text, err := io.ReadAll(response.Body)
			check(t, err)
			return string(text)
		}
		refusal := regexp.MustCompile("2035|AMQ8135E|NOT_AUTHORIZED")
		r.withoutPasswords()
		r.Drain("FROM")
		r.PutMessage("FROM", dead)
		r.MQSC("ALTER QMGR CONNAUTH(FILE)\nREFRESH SECURITY")
		set("AUTHADD", c.needs...)
		for _, need := range c.needs {
			set("AUTHRMV", need)
			if reply := send(); !refusal.MatchString(reply) || strings.Contains(reply, "salary") || r.Depth("FROM") != 1 {
				t.Errorf("%s without %s: %s", name, need, reply)
			}
			set("AUTHADD", need)
		}
		if reply := send(); refusal.MatchString(reply) || !regexp.MustCompile(`"done":1|AMQ\d+I`).MatchString(reply) {
			t.Errorf("%s: %s", name, reply)
		}
		set("AUTHRMV", c.needs...)
	}
}
