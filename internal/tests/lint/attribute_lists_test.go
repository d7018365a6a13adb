package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	effecttable "github.com/qmgrd/qmgrd/internal/mqsc/attr/effects"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// Hand-written lists decide what qmgrd apply restarts, what it reports as not in effect, and for what it pauses puts. An attribute that
// is missing from them would be reported as being in effect.

// attributeList says, for each attribute of some kinds of object that has an effect, that it is listed or why it need not be.
type attributeList struct {
	kinds  string
	listed []string
	exempt map[string]string // keywords, by the reason
}

func attributeLists(t *testing.T) map[string]attributeList {
	in := func(file string, path ...string) []string { return stringsOf(t, "internal/"+file, path) }
	const hosted, reroute = "admin/unapplied/hosted.go", "admin/apply/reroute.go"
	var inherited []string // topicKeywords in reroute.go takes them from the same table
	for a := range pubsub.NumAttrs {
		inherited = append(inherited, a.String())
	}
	return map[string]attributeList{
		"readByListener": {"LISTENER", in(hosted, "readByListener"), map[string]string{
			"it is read when the queue manager starts or stops": "CONTROL",
			"a listener cannot be given another":                "TRPTYPE",
		}},
		"readByService": {"SERVICE", in(hosted, "readByService"), map[string]string{
			"it is read when the queue manager starts or stops": "CONTROL",
			"each STOP reads it": "STOPCMD STOPARG",
		}},
		"readFromPolicy": {"AGGRPOL", in("flow/unapplied.go", "readFromPolicy"), nil},
		"readAtConnect and readByPort": {"CHANNEL(SVRCONN) CHANNEL(AMQP) CHANNEL(MQTT)",
			append(in("admin/unapplied/clients.go", "readAtConnect"), in("server/portchannel/unapplied.go", "readByPort")...), map[string]string{
				"it is the kind of channel":                "CHLTYPE TRPTYPE",
				"it only decides whether one more may run": "MAXINST MAXINSTC",
				"only message channels read it":            "COMPMSG KAINT MONCHL",
			}},
		"routeAttributes of queues": {"QLOCAL QALIAS QREMOTE", in(reroute, "routeAttributes", "ClassQueue"), map[string]string{
			"acceptingBoth orders it around the pause": "MAXDEPTH MAXMSGL PUT",
			"it changes the message or its storage, but not its destination": "CAPEXPRY CUSTOM DEFPRTY DEFPSIST MAXFSIZE MSGDLVSQ NPMCLASS " +
				"PROPCTL",
			"it concerns gets or opens for input": "DEFSOPT GET SHARE",
			"other members learn of it one by one, and an open handle keeps its choice": "CLCHNAME CLUSNL CLUSTER CLWLPRTY CLWLRANK " +
				"CLWLUSEQ DEFBIND",
			"it causes triggers, events or measurements": "ACCTQ INITQ MONQ OTELTRAC PROCESS QDEPTHHI QDEPTHLO QDPHIEV QDPLOEV QDPMAXEV " +
				"QSVCIEV QSVCINT STATQ TRIGDATA TRIGDPTH TRIGGER TRIGMPRI TRIGTYPE",
		}},
		"routeAttributes of subscriptions": {"SUB", in(reroute, "routeAttributes", "ClassSub"), map[string]string{
			"a change needs a DELETE and a DEFINE, which always pause": "DESTCLAS SELECTOR SUBLEVEL SUBSCOPE TOPICOBJ TOPICSTR WSCHEMA",
			"it changes the copy, but not its destination":             "PSPROP PUBACCT PUBAPPID PUBPRTY SUBUSER USERDATA",
			"it says when the subscription ends, or who may resume it": "EXPIRY VARUSER",
		}},
		"routeAttributes of topics": {"TOPIC", append(inherited, in(reroute, "routeAttributes", "ClassTopic")...), map[string]string{
			"a change needs a DELETE and a DEFINE, which always pause": "TOPICSTR",
			"it is always LOCAL": "TYPE",
		}},
		"routeAttributes of the queue manager": {"QMGR", in(reroute, "routeAttributes", "ClassQmgr"), map[string]string{
			"acceptingBoth orders it around the pause":                                       "MAXMSGL PSCLUS",
			"it takes only what its destination refuses, and the new queue is defined first": "DEADQ",
			"other queue managers learn of it one by one":                                    "CLWLMRUC CLWLUSEQ DEFCLXQ PARENT REPOS REPOSNL",

			"it concerns logins and TLS": "CERTLABL CHLAUTH CONNAUTH KEYRPWD REVDNS SSLCRLNL SSLCRYP SSLFIPS SSLKEYR SSLRKEYC SUITEB",
			"it causes triggers, events or measurements": "ACCTCONO ACCTINT ACCTMQI ACCTQ AUTHOREV CHLEV CMDEV CONFIGEV INHIBTEV LOCALEV " +
				"LOGGEREV MONCHL MONQ OTELTRAC PERFMEV REMOTEEV SSLEV STATINT STATMQI STATQ STRSTPEV TRIGINT",
			"it is a limit or a default, or starts a part of the queue manager": "CCSID MARKINT MAXHANDS MAXPROPL MAXUMSGS PSMODE PSRTYCNT " +
				"SCHINIT SCMDSERV TREELIFE",
		}},
	}
}

func TestEveryAttributeIsListedOrExempt(t *testing.T) {
	for name, list := range attributeLists(t) {
		left := withEffect(t, list.kinds)
		for reason, keywords := range list.exempt {
			for keyword := range strings.FieldsSeq(keywords) {
				if !left[keyword] || slices.Contains(list.listed, keyword) {
					t.Errorf("%s: %s is listed or has no effect, so remove it from %q", name, keyword, reason)
				}
				delete(left, keyword)
			}
		}
		for keyword := range left {
			if !slices.Contains(list.listed, keyword) {
				t.Errorf("%s: add %s to the list, or to this test with the reason why it need not be there", name, keyword)
			}
		}
	}
}

// withEffect returns the attributes of some kinds that a command can set, and that change what the queue manager does.
func withEffect(t *testing.T, kinds string) map[string]bool {
	file, err := os.Open("internal/mqsc/attr/tables/effects.tsv")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	table, err := effecttable.Load(file)
	if err != nil {
		t.Fatal(err)
	}
	keywords := map[string]bool{}
	for kind := range strings.FieldsSeq(kinds) {
		schema, found := attr.SchemaOf(attr.Kind(kind))
		if !found {
			t.Fatalf("there is no kind %s among %v", kind, attr.Kinds())
		}
		for i := range schema.Attrs {
			a := &schema.Attrs[i]
			effect, _ := table.Of(attr.Kind(kind), a)
			acts := slices.Contains([]effecttable.State{effecttable.Works, effecttable.Partly, effecttable.Refuses}, effect.State)
			if acts && (a.Define == attr.Yes || a.Alter == attr.Yes) && a.Name != "DESCR" && a.Name != attr.Family(attr.Kind(kind)) {
				keywords[a.Name] = true
			}
		}
	}
	return keywords
}

// stringsOf returns the string literals of a variable, or of one entry of a map. It reads the source, because the lists are not exported.
func stringsOf(t *testing.T, file string, path []string) (list []string) {
	var node ast.Node
	node, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range path {
		if node = valueOf(node, name); node == nil {
			t.Fatalf("%s has no %s", file, name)
		}
	}
	for n := range ast.Preorder(node) {
		if literal, is := n.(*ast.BasicLit); is {
			list = append(list, strings.Trim(literal.Value, `"`))
		}
	}
	return list
}

func valueOf(within ast.Node, name string) ast.Node {
	for n := range ast.Preorder(within) {
		if spec, is := n.(*ast.ValueSpec); is && spec.Names[0].Name == name {
			return spec.Values[0]
		}
		if entry, is := n.(*ast.KeyValueExpr); is {
			if key, is := entry.Key.(*ast.SelectorExpr); is && key.Sel.Name == name {
				return entry.Value
			}
		}
	}
	return nil
}
