package executor_test

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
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
// commands as it can. It has no space for a record that contains refusedMark.
type slowStore struct {
	store.Store
	syncs atomic.Int32

	mu   sync.Mutex
	next time.Time // when the open batch is durable
}

const refusedMark = "REFUSED"

type slowTicket struct {
	store.Ticket // nil if the transaction is refused
	durable      time.Time
}

func (s *slowStore) Submit(tx *store.Tx) store.Ticket {
	var ticket store.Ticket
	if !slices.ContainsFunc(tx.Entries(), func(e store.Entry) bool { return bytes.Contains(e.Value, []byte(refusedMark)) }) {
		ticket = s.Store.Submit(tx)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.next.After(time.Now()) {
		s.next = time.Now().Add(time.Millisecond)
		s.syncs.Add(1)
	}
	return slowTicket{ticket, s.next}
}

func (t slowTicket) Wait(ctx context.Context) error {
	select {
	case <-time.After(time.Until(t.durable)):
	case <-ctx.Done():
		return ctx.Err()
	}
	if t.Ticket == nil {
		return store.ErrFull
	}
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
	// deputy is no administrator, but may change authority records, including its own.
	deputy = auth.Identity{User: "ann", Groups: []string{"ops", "deputies"}}
)

func newWorld(t *testing.T) *world {
	w := &world{t: t, disk: &slowStore{Store: store.OpenMem()}}
	w.m = qmgrtest.Start(t, qmgr.Options{Store: w.disk, Clock: clock.NewFake(time.Unix(1e9, 0)), User: "root"},
		"DEFINE QLOCAL(INIT)", "SET AUTHREC PROFILE('@class') OBJTYPE(QUEUE) GROUP('ops') AUTHADD(CRT)",
		"SET AUTHREC PROFILE('A') OBJTYPE(QUEUE) GROUP('ops') AUTHADD(CHG,DLT)",
		"SET AUTHREC OBJTYPE(QMGR) GROUP('deputies') AUTHADD(CHG,ALTUSR)")
	for _, objType := range []string{"QUEUE", "TOPIC", "CHANNEL", "PROCESS"} {
		qmgrtest.MustRun(t, w.m, "root", "SET AUTHREC PROFILE('**') OBJTYPE("+objType+") GROUP('deputies') AUTHADD(ALL,CRT)")
	}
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
	for _, table := range []store.Table{store.TableObjects, store.TableSubs, store.TableAuthority} {
		err := w.disk.Range(table, nil, nil, func(key, _ []byte) error {
			lines = append(lines, fmt.Sprintf("stored %q", key))
			return nil
		})
		if err != nil {
			w.t.Fatal(err)
		}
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

var serialNumber = regexp.MustCompile(`[0-9A-F]{16,}`)

// compareRuns runs commands piped and one at a time, and returns the replies and the final state.
func compareRuns(t *testing.T, id auth.Identity, commands []string) (outcome string) {
	t.Helper()
	var results [2][]string
	for i, texts := range [][]string{{strings.Join(commands, "\n") + "\n"}, commands} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			results[i] = strings.Split(w.run(id, texts...), "\n")
			results[i] = append(results[i], w.state()...)
		})
	}
	if strings.Contains(strings.Join(commands, ""), refusedMark) { // an aborted subscription has used up a SUBID
		for _, lines := range results {
			for i := range lines {
				lines[i] = serialNumber.ReplaceAllString(lines[i], "SUBID")
			}
		}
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
		"withdrawn authority": {deputy, []string{"SET AUTHREC PROFILE(B) OBJTYPE(QUEUE) GROUP('deputies') AUTHRMV(ALL)",
			"DEFINE QALIAS(C) TARGET(B) DESCR('mine')"}, "AMQ8135E", "mine"},
		"authority withdrawn by a generic profile": {deputy, []string{
			"SET AUTHREC PROFILE('B*') OBJTYPE(QUEUE) GROUP('deputies') AUTHRMV(ALL)",
			"DEFINE QALIAS(C) TARGET(B) DESCR('mine')"}, "AMQ8135E", "mine"},
		"the authority to grant": {deputy, []string{"DELETE AUTHREC OBJTYPE(QMGR) GROUP('deputies')",
			"SET AUTHREC PROFILE(B) OBJTYPE(QUEUE) GROUP('mine') AUTHADD(GET)"}, "AMQ8135E", "mine"},
		"granted authority": {deputy, []string{"SET AUTHREC PROFILE(N) OBJTYPE(NAMELIST) PRINCIPAL('ann') AUTHADD(CRT)",
			"DEFINE NAMELIST(N) DESCR('mine')"}, "mine", "AMQ8135E"},
		"a grant that is not stored": {deputy, []string{
			"SET AUTHREC PROFILE(N) OBJTYPE(NAMELIST) PRINCIPAL('ann') GROUP(REFUSED) AUTHADD(CRT)", "DEFINE NAMELIST(N) DESCR('mine')"},
			"AMQ8135E", "mine"},
		"authority that goes with its queue": {operator, []string{"DEFINE QLOCAL(A)", "DELETE QLOCAL(A)",
			"DEFINE QALIAS(B) TARGET(A) DESCR('mine')"}, "AMQ8135E", "mine"},
		"the authority of SUBUSER": {deputy, []string{"DEFINE QLOCAL(Q)",
			"SET AUTHREC PROFILE(Q) OBJTYPE(QUEUE) PRINCIPAL('bob') AUTHADD(PUT)",
			"DEFINE SUB(S) TOPICSTR('c') DEST(Q) SUBUSER('bob') USERDATA('mine')"}, "mine", "AMQ8135E"},
		"a queue that names the process": {deputy, []string{"DEFINE QLOCAL(Q) INITQ(INIT) PROCESS(P)",
			"SET AUTHREC PROFILE(INIT) OBJTYPE(QUEUE) GROUP('deputies') AUTHRMV(ALL)", "DEFINE PROCESS(P) APPLICID('mine')",
			"ALTER QLOCAL(Q) INITQ(' ') PROCESS(' ')", "DEFINE PROCESS(P) APPLICID('allowed')"}, "allowed", "mine"},
		"a new MCAUSER": {root, []string{"DEFINE CHANNEL(C) CHLTYPE(SVRCONN) MCAUSER('joe')",
			"SET CHLAUTH(C) TYPE(BLOCKUSER) USERLIST(JOE)"}, "'joe' exists", "E: "},
		"a new queue and topic": {root, []string{"DEFINE QLOCAL(Q)", "DEFINE TOPIC(T) TOPICSTR('b')",
			"DEFINE SUB(S) TOPICOBJ(T) TOPICSTR('open') DEST(Q)"}, `Q holds "retained on b/open"`, "E: "},
		"a queue that is not stored": {root, []string{"DEFINE QLOCAL(Q) DESCR(REFUSED)", "DEFINE SUB(S) TOPICSTR('c') DEST(Q)",
			"DEFINE SUB(R) TOPICSTR('a') DEST(Q)", "DISPLAY TPSTATUS('c') TYPE(SUB)"}, "AMQ8147E", "AMQ8094I"},
		"a topic that is not stored": {root, []string{"DEFINE TOPIC(T) TOPICSTR('c') DESCR(REFUSED)",
			"DEFINE SUB(S) TOPICOBJ(T) DESTCLAS(MANAGED)"}, "AMQ8147E", "SYSTEM.MANAGED.DURABLE"},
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
		"DEFINE CHANNEL(C) CHLTYPE(CLNTCONN) CONNAME(LOCALHOST)", "DELETE CHANNEL(C)", "DEFINE SUB(<s>) <source> <dest> SUBUSER('joe')",
		"DEFINE QLOCAL(<q>) <refused>\nDEFINE SUB(<s>) <source> <dest> <subattr>",
		"DEFINE TOPIC(T) TOPICSTR('<topic>') <refused>\nDEFINE SUB(<s>) TOPICOBJ(T) <dest> <subattr>", "DELETE QLOCAL(<q>) PURGE",
		"SET AUTHREC PROFILE(<profile>) OBJTYPE(<type>) <entity> <own>", "DELETE AUTHREC PROFILE(<profile>) OBJTYPE(<type>) <entity>",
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
		"<refused>": "|DESCR(REFUSED)", "<subattr>": "||USERDATA(REFUSED)|REQONLY(YES)|SUBLEVEL(5)",
		"<profile>": "A|B|T|'A*'|'*'|'@class'|SYSTEM.BASE.TOPIC",
		"<type>":    "QUEUE|QUEUE|TOPIC", "<entity>": "GROUP('deputies')|GROUP('deputies')|PRINCIPAL('ann')|PRINCIPAL('joe')",
		"<own>":  "AUTHADD(ALL)|AUTHRMV(ALL)|AUTHADD(CRT)",
		"<qmgr>": "AUTHOREV(ENABLED)|CONFIGEV(ENABLED)|CONFIGEV(DISABLED)|CMDEV(ENABLED)|PSMODE(DISABLED)|PSMODE(ENABLED)|DEFXMITQ(B)",
	}
)

// randomScript has either commands that the store refuses or events, because these contain SUBIDs.
func randomScript(random *rand.Rand) (commands []string) {
	without := []string{refusedMark, "EV(ENABLED)"}[random.IntN(2)]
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
			if !strings.Contains(command, without) {
				commands = append(commands, strings.Split(command, "\n")...)
			}
		}
	}
	return commands
}

func TestPipedScriptEqualsSingleCommands(t *testing.T) {
	withMessages, scripts := 0, testtier.Rounds(60, 1000)
	for seed := range scripts {
		id := []auth.Identity{root, deputy, root, deputy, root, operator}[seed%6]
		if outcome := compareRuns(t, id, randomScript(rand.New(rand.NewPCG(uint64(seed), 0)))); strings.Contains(outcome, `holds "retained`) {
			withMessages++
		}
	}
	if withMessages < scripts/4 {
		t.Errorf("only %d of %d scripts delivered a retained publication", withMessages, scripts)
	}
}

func TestLongScriptsShareSyncs(t *testing.T) {
	const application = "DEFINE QLOCAL(M#) REPLACE\nSET AUTHREC PROFILE(m#) OBJTYPE(QUEUE) GROUP('app') AUTHADD(GET)\n" +
		"DEFINE SUB(M#) TOPICSTR('m/#x') DEST(M#) REPLACE"
	forms := []string{
		"DEFINE QLOCAL(Q#)\nSET AUTHREC PROFILE(Q#) OBJTYPE(QUEUE) GROUP(APPS) AUTHADD(GET)\nDEFINE TOPIC(T#) TOPICSTR('t/#x')",
		"DEFINE QLOCAL(Q#) REPLACE", "DEFINE SUB(S#) TOPICSTR('s') DESTCLAS(MANAGED)", "DEFINE SUB(S#) DESTCLAS(MANAGED) REPLACE",
		"DELETE SUB(S#)\nDELETE QLOCAL(Q#)", application, application, "DEFINE QLOCAL(B#)\nDEFINE QALIAS(A#) TARGET(B#)",
		"DEFINE CHANNEL(C#) CHLTYPE(SVRCONN) MCAUSER('app')\nSET CHLAUTH(C#) TYPE(USERMAP) CLNTUSER('Joe') USERSRC(CHANNEL)",
		"DELETE CHANNEL(C#)",
	}
	check := func(id auth.Identity, forms ...string) {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			for _, form := range forms {
				var script strings.Builder
				for i := range 200 {
					script.WriteString(strings.ReplaceAll(form, "#", fmt.Sprint(i)) + "\n")
				}
				w.disk.syncs.Store(0)
				if replies := w.run(id, script.String()); strings.Contains(replies, "E: ") || w.disk.syncs.Load() > 10 {
					t.Errorf("%s by %s: %d syncs\n%.200s", form, id.User, w.disk.syncs.Load(), replies)
				}
			}
		})
	}
	check(deputy, forms...)
	check(root, append(forms, "DEFINE QLOCAL(N#)\nDEFINE TOPIC(N#) TOPICSTR('n/#x')\nDEFINE SUB(N#) TOPICOBJ(N#) DEST(N#)")...)
}

// submit starts commands, and returns the last without waiting for it.
func submit(ctx context.Context, t *testing.T, script *executor.Script, commands ...string) (last mqsc.Pending) {
	for _, text := range commands {
		c, err := mqsc.ParseCommand(text)
		if err != nil {
			t.Fatal(err)
		}
		last = script.Submit(ctx, c)
	}
	return last
}

func TestPublicationMeetsSubscriptionWhoseQueueIsNotDurable(t *testing.T) {
	for attributes, delivered := range map[string]bool{"DESCR(KEPT)": true, "DESCR(REFUSED)": false, "PUT(ENABLED)": true} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			if attributes == "PUT(ENABLED)" {
				w.run(root, "DEFINE QLOCAL(Q) PUT(DISABLED)")
			}
			w.run(root, "DEFINE TOPIC(C) TOPICSTR('c') NPMSGDLV(ALL) USEDLQ(NO)") // a refused copy fails the put
			before := time.Now()
			last := submit(t.Context(), t, executor.For(w.m).NewScript(root), "DEFINE QLOCAL(Q) REPLACE "+attributes,
				"DEFINE SUB(S) TOPICSTR('c') DEST(Q)")
			if time.Now() != before {
				t.Fatal("the subscription has waited for its queue")
			}
			od, md, pmo := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultPMO()
			od.Version, od.ObjectType, od.ObjectString = 4, mqi.MQOT_TOPIC, "c"
			if err := w.conn.Put1(t.Context(), &od, &md, &pmo, []byte("live")); err != nil {
				t.Errorf("%s: %v", attributes, err)
			}
			if failed := last.Wait(t.Context()).Failed(); failed == delivered || slices.Contains(w.state(), `Q holds "live"`) != delivered {
				t.Errorf("%s: failed is %t, and the publication should be delivered: %t", attributes, failed, delivered)
			}
		})
	}
}

func TestCrashLeavesNoSubscriptionWhoseObjectWasRefused(t *testing.T) {
	for _, commands := range [][]string{
		{"DEFINE QLOCAL(Q) DESCR(REFUSED)", "DEFINE SUB(ORPHAN) TOPICSTR('c') DEST(Q)"},
		{"DEFINE TOPIC(T) TOPICSTR('c') DESCR(REFUSED)", "DEFINE SUB(ORPHAN) TOPICOBJ(T) DEST(INIT)"},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			last := submit(t.Context(), t, executor.For(w.m).NewScript(root), commands...)
			err := w.disk.Range(store.TableSubs, nil, nil, func(key, _ []byte) error { // what a crash would leave now
				if bytes.Contains(key, []byte("ORPHAN")) {
					t.Errorf("%s: the store has the subscription", commands[0])
				}
				return nil
			})
			if reply := last.Wait(t.Context()); err != nil || reply.RC != mqi.MQRC_UNKNOWN_OBJECT_NAME {
				t.Errorf("%s: the reply has reason %d; reading: %v", commands[0], reply.RC, err)
			}
		})
	}
}

func TestSubscriptionWhoseQueueIsRefusedTakesNothingFromLowerLevels(t *testing.T) {
	for _, level := range []string{"SUBLEVEL(1)", "SUBLEVEL(5)"} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			w.run(root, "DEFINE QLOCAL(LOWER)", "DEFINE SUB(LOWER) TOPICSTR('c') DEST(LOWER) SUBLEVEL(0)")
			last := submit(t.Context(), t, executor.For(w.m).NewScript(root), "DEFINE QLOCAL(Q) DESCR(REFUSED)",
				"DEFINE SUB(S) TOPICSTR('c') DEST(Q) "+level)
			od, md, pmo := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultPMO()
			od.Version, od.ObjectType, od.ObjectString = 4, mqi.MQOT_TOPIC, "c"
			if err := w.conn.Put1(t.Context(), &od, &md, &pmo, []byte("live")); err != nil {
				t.Errorf("%s: %v", level, err)
			}
			if reply := last.Wait(t.Context()); reply.RC != mqi.MQRC_UNKNOWN_OBJECT_NAME {
				t.Errorf("%s: the reply has reason %d", level, reply.RC)
			}
			if !slices.Contains(w.state(), `LOWER holds "live"`) {
				t.Errorf("%s: the publication is lost", level)
			}
		})
	}
}

func TestInterruptedCommandDoesNotUseWithdrawnAuthority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Microsecond)
		defer cancel()
		last := submit(ctx, t, executor.For(w.m).NewScript(deputy), "SET AUTHREC PROFILE(B) OBJTYPE(QUEUE) GROUP('deputies') AUTHRMV(ALL)",
			"DEFINE QALIAS(C) TARGET(B)")
		if !last.Wait(t.Context()).Failed() || w.m.Lookup(objdef.ClassQueue, "C") != nil {
			t.Error("the alias was defined")
		}
		w.run(root, "DEFINE QLOCAL(LAST)") // lets the withdrawal complete
	})
}
