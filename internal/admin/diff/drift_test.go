package diff_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestSavedExportFindsChangedDefaultsAndAuthority(t *testing.T) {
	n := start(t)
	n.MQSC("DEFINE QLOCAL(A)\nSET AUTHREC PROFILE(A) OBJTYPE(QUEUE) PRINCIPAL('bob') AUTHADD(PUT)\nALTER QMGR CHLAUTH(ENABLED)")
	saved := []string{export(t, n, ""), export(t, n, "all=true"), "\uFEFF" + strings.ReplaceAll(export(t, n, ""), "\n", "\r\n")}
	n.MQSC(`ALTER QMGR CHLAUTH(DISABLED) CONNAUTH(SYSTEM.DEFAULT.AUTHINFO.IDPWLDAP)
ALTER AUTHINFO(SYSTEM.DEFAULT.AUTHINFO.IDPWOS) AUTHTYPE(IDPWOS) CHCKCLNT(NONE)
SET CHLAUTH('*') TYPE(BLOCKUSER) USERLIST('*MQADMIN') ACTION(REMOVE)
SET AUTHREC PROFILE(A) OBJTYPE(QUEUE) PRINCIPAL('bob') AUTHADD(ALL)
DEFINE QLOCAL(ADDED)`)
	for _, script := range saved {
		expect(t, n, script, 2, "CHLAUTH(DISABLED) -> CHLAUTH(ENABLED)", "CONNAUTH(", "CHCKCLNT(NONE) -> ", "+ CHLAUTH(* BLOCKUSER)",
			"-> AUTHLIST(PUT)", "1 to create, 3 to change, 0 to delete")
		const end = "- QLOCAL(ADDED)  not in the files\nNot in effect:\n" +
			"  a change of CONNAUTH is not in effect yet; run REFRESH SECURITY TYPE(CONNAUTH)\n1 to create, 3 to change, 1 to delete"
		if got := text(t, n.Drift(script)); !strings.Contains(got, end) {
			t.Error(got)
		}
	}
	for _, query := range []string{"", "all=true", "type=queue", "export=chlauth"} {
		expect(t, n, export(t, n, query), 0)
	}
}

func TestDriftIgnoresWhatRunsAndWhatIsGenerated(t *testing.T) {
	n := start(t)
	_, setUp, _ := strings.Cut(export(t, n, ""), "\n") // without its first line, it is an ordinary script
	script := `DEFINE QLOCAL(IN)
DEFINE QLOCAL(OUT)
DEFINE SUB(S) TOPICSTR('a') DESTCLAS(MANAGED)
DEFINE CHANNEL(C) CHLTYPE(CLNTCONN) CONNAME('127.0.0.1') PASSWORD('hush')
DEFINE ESQL(E) SOURCE('CREATE COMPUTE MODULE M CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN RETURN TRUE; END; END MODULE;')
` + flow + "\nSTART FLOW(F)"
	n.MQSC("%s", script)
	open(t, n, "SYSTEM.DEFAULT.MODEL.QUEUE")
	if _, err := n.Connect().Subscribe(t.Context(), mq.SubOptions{Topic: "b"}); err != nil {
		t.Fatal(err)
	}
	for _, files := range []string{setUp + script, export(t, n, ""), export(t, n, "all=true")} {
		if r := n.Drift(files); r.ExitCode() != 0 {
			t.Error(text(t, r))
		}
	}
	for from, to := range map[string]string{"hush": "other", "TRUE": "FALSE", "QNAME(OUT)": "QNAME(IN)", "TOPICSTR('a')": "TOPICSTR('c')"} {
		if r := n.Drift(setUp + strings.Replace(script, from, to, 1)); len(r.Changes) != 1 {
			t.Errorf("%s: %s", to, text(t, r))
		}
	}
}

func TestExportHasTemplatesBeforeOtherDefaultObjects(t *testing.T) {
	n := start(t)
	n.MQSC("ALTER CHANNEL(SYSTEM.AUTO.RECEIVER) CHLTYPE(RCVR) BATCHSZ(50)\nALTER CHANNEL(SYSTEM.DEF.RECEIVER) CHLTYPE(RCVR) BATCHSZ(50)")
	expect(t, n, export(t, n, ""), 0)
}

func TestPreviewCountsDiscardsAndWarnsOfMissingNames(t *testing.T) {
	n := start(t)
	n.MQSC("DEFINE QLOCAL(A)\nDEFINE QLOCAL(B)\nDEFINE QALIAS(TO.B) TARGET(B)\nDEFINE QALIAS(OLD) TARGET(NONE)")
	n.Put("A", strings.Split("1234567", "")...)
	if err := n.Connect().Publish(t.Context(), "t/1", mq.NewText("x"), mq.PubOptions{Retain: true}); err != nil {
		t.Fatal(err)
	}
	for range 2 { // nothing is discarded
		expect(t, n, "CLEAR QLOCAL(A)", 0, "! CLEAR QLOCAL(A)  script:1\n    messages discarded: 7", "Not run:", "but messages would be discarded")
		expect(t, n, "CLEAR TOPICSTR('t/#') CLTRTYPE(RETAINED)", 0, "messages discarded: 1")
	}
	expect(t, n, "ALTER QMGR DEADQ(D) CONNAUTH(C)\nDEFINE QREMOTE(R) XMITQ(X)\nALTER QLOCAL(A) BOQNAME(BO)\nDELETE QLOCAL(B)", 2,
		"DEADQ(D) names no queue", "CONNAUTH(C) names no authinfo", "XMITQ(X) names", "BOQNAME(BO) names", "script:4: QALIAS(TO.B)\n    TARGET(B) names")
	if r := n.Diff("DEFINE QALIAS(NEW) TARGET(LATER)\nDEFINE QLOCAL(LATER)"); len(r.Warnings) > 0 {
		t.Error(text(t, r))
	}
}

// defaultTemplates change what a new queue manager has.
var defaultTemplates = []string{
	"ALTER QMGR CHLAUTH({ENABLED|DISABLED})",
	"ALTER AUTHINFO(SYSTEM.DEFAULT.AUTHINFO.IDPWOS) AUTHTYPE(IDPWOS) CHCKCLNT({NONE|REQDADM})",
	"SET CHLAUTH('*') TYPE(BLOCKUSER) USERLIST('{*MQADMIN|eve}') ACTION({ADD|REMOVE})",
	"{DELETE|DEFINE} NAMELIST(SYSTEM.DEFAULT.NAMELIST)",
	"{DELETE|DEFINE} {QLOCAL|QALIAS}(SYSTEM.ADMIN.LOGGER.EVENT)",
	"SET AUTHREC OBJTYPE(QUEUE) PROFILE(SYSTEM.DEAD.LETTER.QUEUE) GROUP('mqm') {AUTHADD|AUTHRMV}(PUT)",
}

// differing returns the objects that differ between two states, and those of them that the first one has.
func differing(before, after state) (all, existing []string) {
	for key := range before {
		if after[key] == nil || !maps.Equal(before[key], after[key]) {
			existing = append(existing, key)
		}
	}
	all = slices.Clone(existing)
	for key := range after {
		if before[key] == nil {
			all = append(all, key)
		}
	}
	slices.Sort(all)
	return all, existing
}

func changedKeys(r *diff.Report) (keys []string) {
	for _, c := range r.Changes {
		keys = append(keys, c.Type+" "+c.Name)
	}
	slices.Sort(keys)
	return keys
}

func TestDriftAndChangeLogMissNothing(t *testing.T) {
	testtier.Long(t)
	rng, n := testnet.Rand(t), start(t)
	n.MQSC("DEFINE QLOCAL(DEST)")
	current, logged, clean, drifted := stateOf(t, n), len(n.Changes("")), 0, 0
	for range testnet.Rounds(t, 60, 1000) {
		saved, before := export(t, n, []string{"", "all=true"}[rng.IntN(2)]), current
		for range rng.IntN(5) {
			// A subscription whose queue is gone cannot be defined again, so all use one that stays.
			line := expand(rng, strings.ReplaceAll(slices.Concat(templates, defaultTemplates)[rng.IntN(len(templates)+len(defaultTemplates))], "DEST(@)", "DEST(DEST)"))
			_, err := n.TryMQSC(line)
			t.Log(line, err == nil)
			next, entries := stateOf(t, n), n.Changes("")[logged:]
			replayed := state{}
			for key, values := range current {
				replayed[key] = maps.Clone(values)
			}
			replayed.apply(t, reportOf(entries), next)
			replayed.mustEqual(t, "by the change log", next)
			if changed, _ := differing(current, next); len(changed) == 0 && len(entries) > 0 {
				t.Errorf("nothing has changed, but the log has %+v", entries)
			}
			current, logged = next, logged+len(entries)
		}
		all, existing := differing(before, current)
		if r := n.Drift(saved); !slices.Equal(changedKeys(r), all) || r.ExitCode() != min(len(all), 1)*2 {
			t.Errorf("%q differ, but --drift reports:\n%s", all, text(t, r))
		}
		r := n.Diff(saved)
		if len(all) == 0 && r.ExitCode() != 0 || slices.ContainsFunc(existing, func(key string) bool { return !slices.Contains(changedKeys(r), key) }) {
			t.Errorf("%q differ, but the export's preview reports:\n%s", existing, text(t, r))
		}
		if t.Failed() {
			return
		}
		if len(all) == 0 {
			clean++
		} else {
			drifted++
		}
	}
	if clean == 0 || drifted == 0 {
		t.Errorf("%d rounds without and %d with differences", clean, drifted)
	}
}

func reportOf(entries []changelog.Entry) *diff.Report {
	r := &diff.Report{}
	for _, e := range entries {
		c := diff.Change{Action: diff.Action(e.Action), Type: e.Type, Name: e.Name}
		for _, a := range e.Attributes {
			c.Attributes = append(c.Attributes, diff.Attribute{Name: a.Name, Old: a.Old, New: a.New})
		}
		r.Changes = append(r.Changes, c)
	}
	return r
}
