package executor_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

// slowStore completes a transaction only when every goroutine of the synctest bubble waits. So a script overlaps as many
// commands as it can.
type slowStore struct {
	store.Store
	syncs atomic.Int32

	mu   sync.Mutex
	next time.Time // when the open batch is durable
}

type slowTicket struct {
	store.Ticket
	durable time.Time
}

func (s *slowStore) Submit(tx *store.Tx) store.Ticket {
	ticket := s.Store.Submit(tx)
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.next.After(time.Now()) {
		s.next = time.Now().Add(time.Millisecond)
		s.syncs.Add(1)
	}
	return slowTicket{ticket, s.next}
}

func (t slowTicket) Wait(ctx context.Context) error {
	time.Sleep(time.Until(t.durable))
	return t.Ticket.Wait(ctx)
}

// world is a queue manager with some retained publications.
type world struct {
	t    *testing.T
	m    *qmgr.Manager
	disk *slowStore
	conn *qmgr.Conn
}

var (
	root     = auth.Identity{User: "root", Admin: true}
	operator = auth.Identity{User: "joe", Groups: []string{"ops"}}
)

func newWorld(t *testing.T) *world {
	w := &world{t: t, disk: &slowStore{Store: store.OpenMem()}}
	w.m = qmgrtest.Start(t, qmgr.Options{Store: w.disk, Clock: clock.NewFake(time.Unix(1e9, 0)), User: "root"},
		"DEFINE QLOCAL(INIT)", "SET AUTHREC PROFILE('@class') OBJTYPE(QUEUE) GROUP('ops') AUTHADD(CRT)",
		"SET AUTHREC PROFILE('A') OBJTYPE(QUEUE) GROUP('ops') AUTHADD(CHG,DLT)")
	var err error
	if w.conn, err = w.m.Connect(t.Context(), root, qmgr.ConnectOptions{}); err != nil {
		t.Fatal(err)
	}
	w.open("INIT", mqi.MQOO_INPUT_SHARED) // as a trigger monitor has it
	for _, topic := range []string{"a", "b/open", "b/secret/1"} {
		od, md, pmo := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultPMO()
		od.Version, od.ObjectType, od.ObjectString, pmo.Options = 4, mqi.MQOT_TOPIC, topic, mqi.MQPMO_RETAIN
		if err := w.conn.Put1(t.Context(), &od, &md, &pmo, []byte("retained on "+topic)); err != nil {
			t.Fatal(err)
		}
	}
	return w
}

func (w *world) open(queue string, options int32) qmgr.Handle {
	od := mqi.DefaultOD()
	od.ObjectName = queue
	h, err := w.conn.Open(w.t.Context(), &od, options)
	if err != nil {
		w.t.Fatal(err)
	}
	return h
}

// run sends each text as one script, and returns the replies.
func (w *world) run(id auth.Identity, texts ...string) string {
	var out strings.Builder
	for _, text := range texts {
		result, err := mqsc.Run(w.t.Context(), strings.NewReader(text), &out, executor.For(w.m).NewScript(id), mqsc.RunOptions{})
		if err != nil || result.SyntaxErrors > 0 {
			w.t.Fatalf("%v\n%s", err, &out)
		}
	}
	return out.String()
}

// state describes every definition, and removes and describes every message.
func (w *world) state() (lines []string) {
	synctest.Wait()
	for k, d := range w.m.Catalog().Definitions() {
		lines = append(lines, fmt.Sprintf("%q %q", k, d.Encode(0)))
	}
	slices.Sort(lines)
	for _, o := range w.m.List("*", objdef.ClassQueue) {
		if o.Queue == nil || o.Queue.Use().Depth == 0 {
			continue
		}
		qmgrtest.MustRun(w.t, w.m, "root", "ALTER QMGR CONFIGEV(DISABLED) CMDEV(DISABLED)", "ALTER QLOCAL('"+o.Name+"') GET(ENABLED) NOTRIGGER")
		h := w.open(o.Name, mqi.MQOO_INPUT_SHARED)
		for range o.Queue.Use().Depth {
			md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
			gmo.Options = mqi.MQGMO_NO_PROPERTIES
			body, _, err := w.conn.Get(w.t.Context(), h, &md, &gmo, 1<<20)
			if err != nil {
				w.t.Fatal(err)
			}
			if o.Def().Get("USAGE") == "XMITQ" || md.Format == mqi.MQFMT_XMIT_Q_HEADER { // the header holds a random MsgId
				body = body[max(0, len(body)-12):]
			}
			lines = append(lines, fmt.Sprintf("%s holds %q", o.Name, body))
		}
	}
	return lines
}

// compareRuns runs commands piped and one at a time, and returns the replies and the final state.
func compareRuns(t *testing.T, id auth.Identity, commands []string) (outcome string) {
	t.Helper()
	var results [2][]string
	for i, texts := range [][]string{{strings.Join(commands, "\n")}, commands} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			results[i] = strings.Split(w.run(id, texts...), "\n")
			results[i] = append(results[i], w.state()...)
		})
	}
	piped, single := append(results[0], "the end"), append(results[1], "the end")
	for i := range min(len(piped), len(single)) {
		if piped[i] != single[i] {
			t.Fatalf("piped:         %.600s\none at a time: %.600s\nscript of %s:\n%s", piped[i], single[i], id.User, strings.Join(commands, "\n"))
		}
	}
	return strings.Join(piped, "\n")
}

func TestCommandSeesTheOneBefore(t *testing.T) {
	for name, c := range map[string]struct {
		id           auth.Identity
		commands     []string
		want, absent string
	}{
		"a blocked topic": {root, []string{"DEFINE QLOCAL(Q)", "DEFINE TOPIC(S) TOPICSTR('b/secret') WILDCARD(BLOCK)",
			"DEFINE SUB(B) TOPICSTR('b/#') DEST(Q)"}, `Q holds "retained on b/open"`, "retained on b/secret"},
		"a transmission queue": {root, []string{"DEFINE QLOCAL(X) USAGE(XMITQ)", "DEFINE SUB(X) TOPICSTR('a') DEST(IN) DESTQMGR(X)"},
			"X holds", "AMQ8101"},
		"the authority to replace": {operator, []string{"DEFINE QLOCAL(B)", "DEFINE QLOCAL(B) REPLACE DESCR('mine')"}, "AMQ8135E", "mine"},
	} {
		t.Run(name, func(t *testing.T) {
			if outcome := compareRuns(t, c.id, c.commands); !strings.Contains(outcome, c.want) || strings.Contains(outcome, c.absent) {
				t.Errorf("want %q without %q", c.want, c.absent)
			}
		})
	}
}

// scriptForms are commands in which each placeholder stands for one of its choices.
var (
	scriptForms = []string{
		"DEFINE QLOCAL(<q>) <qattr> <replace>", "DEFINE QLOCAL(<q>) <qattr> <replace>", "DEFINE QLOCAL(<q>) LIKE(<q>) <replace>",
		"ALTER QLOCAL(<q>) <qattr>", "ALTER QLOCAL(<system>) <switch>", "DELETE QLOCAL(<q>) <purge>", "CLEAR QLOCAL(<q>)",
		"DEFINE QALIAS(<q>) <target> <replace>", "DELETE QALIAS(<q>)", "DEFINE QREMOTE(<q>) RNAME(R) RQMNAME(<q>)",
		"DEFINE PROCESS(P) APPLICID('p')", "DELETE PROCESS(P)", "ALTER QMODEL(SYSTEM.DURABLE.MODEL.QUEUE) <switch>",
		"DEFINE TOPIC(<t>) TOPICSTR('<topic>') <tattr> <replace>", "ALTER TOPIC(<t>) <tattr>", "DELETE TOPIC(<t>)",
		"DEFINE SUB(<s>) <source> <dest> <replace>", "DEFINE SUB(<s>) <source> <dest> <replace>", "DEFINE SUB(<s>) <source> <dest>",
		"DEFINE SUB(<s>) LIKE(<s>)", "ALTER SUB(<s>) DEST(<q>)", "DELETE SUB(<s>)", "CLEAR TOPICSTR('<topic>') CLTRTYPE(RETAINED)",
		"SET AUTHREC PROFILE(<q>) OBJTYPE(QUEUE) GROUP(<group>) <authority>", "DELETE AUTHREC PROFILE(<q>) OBJTYPE(QUEUE) GROUP(<group>)",
		"DEFINE CHANNEL(C) CHLTYPE(SVRCONN) MCAUSER('joe') <replace>", "SET CHLAUTH(C) TYPE(BLOCKUSER) USERLIST(JOE) ACTION(<action>)",
		"ALTER QMGR <qmgr>", "DISPLAY QLOCAL(<q>) CURDEPTH",
	}
	scriptChoices = map[string]string{
		"<q>": "A|B|C|D", "<t>": "T|U|V", "<s>": "S1|S2|S3|S4|S5", "<replace>": "|REPLACE", "<purge>": "|PURGE",
		"<qattr>": "|||MAXDEPTH(1)|PUT(DISABLED)|PUT(ENABLED)|USAGE(XMITQ)|STREAMQ(D)|QDEPTHLO(99)|TRIGGER INITQ(INIT) PROCESS(P)|" +
			"TRIGGER TRIGTYPE(DEPTH) INITQ(INIT) PROCESS(P)",
		"<system>": "SYSTEM.DEFAULT.LOCAL.QUEUE|SYSTEM.DURABLE.SUBSCRIBER.QUEUE|SYSTEM.RETAINED.PUB.QUEUE|SYSTEM.ADMIN.CONFIG.EVENT",
		"<switch>": "PUT(DISABLED)|PUT(ENABLED)|GET(DISABLED)|GET(ENABLED)|MAXDEPTH(3)|MAXDEPTH(999)",
		"<target>": "TARGET(A)|TARGET(B)|TARGET(T) TARGTYPE(TOPIC)", "<topic>": "a|b|b/secret|c",
		"<tattr>":  "|WILDCARD(BLOCK)|WILDCARD(PASSTHRU)|SUB(DISABLED)|SUB(ENABLED)|DURSUB(NO)|USEDLQ(NO)",
		"<source>": "TOPICSTR('#')|TOPICSTR('b/#')|TOPICSTR('a')|TOPICSTR('c')|TOPICSTR('c/d')|TOPICOBJ(T)",
		"<dest>":   "DEST(A)|DEST(B)|DEST(C)|DESTCLAS(MANAGED)|DESTCLAS(MANAGED)|DEST(R) DESTQMGR(A)",
		"<group>":  "'ops'|OPS", "<authority>": "AUTHADD(ALL)|AUTHADD(CHG)|AUTHRMV(CHG)", "<action>": "ADD|REMOVE|REMOVEALL",
		"<qmgr>": "CONFIGEV(ENABLED)|CONFIGEV(DISABLED)|CMDEV(ENABLED)|PSMODE(DISABLED)|PSMODE(ENABLED)|DEFXMITQ(B)",
	}
)

func randomScript(random *rand.Rand) (commands []string) {
	placeholders := slices.Sorted(maps.Keys(scriptChoices))
	for len(commands) < 60 {
		form := scriptForms[random.IntN(len(scriptForms))]
		for range 1 + random.IntN(2) {
			command := form
			for _, placeholder := range placeholders {
				choices := strings.Split(scriptChoices[placeholder], "|")
				for strings.Contains(command, placeholder) {
					command = strings.Replace(command, placeholder, choices[random.IntN(len(choices))], 1)
				}
			}
			commands = append(commands, command)
		}
	}
	return commands
}

func TestPipedScriptEqualsSingleCommands(t *testing.T) {
	withMessages, scripts := 0, testtier.Rounds(50, 1000)
	for seed := range scripts {
		id := root
		if seed%10 == 9 {
			id = operator
		}
		if outcome := compareRuns(t, id, randomScript(rand.New(rand.NewPCG(uint64(seed), 0)))); strings.Contains(outcome, `holds "retained`) {
			withMessages++
		}
	}
	if withMessages < scripts/4 {
		t.Errorf("only %d of %d scripts delivered a retained publication", withMessages, scripts)
	}
}

func TestLongScriptsShareSyncs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		for _, form := range []string{
			"DEFINE QLOCAL(Q#)\nSET AUTHREC PROFILE(Q#) OBJTYPE(QUEUE) GROUP(APPS) AUTHADD(GET)\nDEFINE TOPIC(T#) TOPICSTR('t/#x')",
			"DEFINE QLOCAL(Q#) REPLACE", "DEFINE SUB(S#) TOPICSTR('s') DESTCLAS(MANAGED)", "DEFINE SUB(S#) DESTCLAS(MANAGED) REPLACE",
			"DELETE SUB(S#)\nDELETE QLOCAL(Q#)",
		} {
			var script strings.Builder
			for i := range 200 {
				script.WriteString(strings.ReplaceAll(form, "#", fmt.Sprint(i)) + "\n")
			}
			w.disk.syncs.Store(0)
			if replies := w.run(root, script.String()); strings.Contains(replies, "E: ") || w.disk.syncs.Load() > 10 {
				t.Errorf("%s: %d syncs\n%.200s", form, w.disk.syncs.Load(), replies)
			}
		}
	})
}
