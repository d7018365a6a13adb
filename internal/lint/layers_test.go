package lint

import (
	"encoding/json"
	"os/exec"
	"sort"
	"strings"
	"testing"
)

const module = "github.com/qmgrd/qmgrd/"

// layers refines the diagram of ARCHITECTURE.md. A package may import any lower layer, never one of its own.
var layers = []struct {
	level int
	pkgs  string
}{
	{0, "internal/auth/tlsconfig/publicroots internal/certtest internal/clock internal/ctxio internal/vfs internal/obs internal/invariants internal/paths internal/leaks internal/testtier internal/memory/buffers internal/memory/membudget internal/textfile internal/version"},
	{1, "internal/adminsock internal/stagger internal/paths/resolve internal/systemd internal/amqp/codec internal/channel/route internal/diagnosis/netview internal/mqi internal/attr internal/mqsc internal/esql internal/objdef internal/msghead internal/command"},
	{2, "internal/changelog internal/trace internal/qmgr/attrvalue internal/qmgr/delaymsg internal/qmgr/mdcheck internal/qmgr/catalog internal/qmgr/index internal/decode internal/instrument internal/hosted internal/standby internal/flow/graph internal/flow/waits internal/flow/message internal/distpub/hierarchy internal/cluster/directory internal/cluster/repos internal/cluster/workload internal/pubsub internal/xmitq internal/mover internal/auth internal/store internal/group/sharing"},
	{3, "internal/memory/spool internal/auth/tlsconfig internal/auth/directory internal/auth/token internal/qmgr internal/replica"},
	{4, "internal/recovery internal/diagnosis internal/qmgr/qmgrtest internal/channel/tracer internal/auth/audit internal/web/api internal/web/console internal/flow/flowdraw internal/flow/deploy internal/admin internal/diff internal/export internal/monitor internal/backup cmd/internal/qload internal/dlq internal/distpub/proxysub internal/distpub/replay internal/distpub/topicroute"},
	{5, "internal/trace/spans internal/diagnosis/inquiry cmd/internal/stranded internal/amqp internal/cluster internal/nativeha internal/group internal/distpub internal/web internal/fap internal/channel internal/pcf internal/flow internal/flow/aggr"},
	{6, "internal/flow/flowimport internal/daemon internal/client"},
	{7, "internal/libmqm cmd/internal/clientenv cmd/internal/keydb cmd/internal/password cmd/qmgrd/internal/cli"},
	{8, "cmd/qmgrd-mqi libmqm/test internal/auth/authtest internal/testnet/guide internal/testnet/soak internal/testnet/routes internal/testnet internal/lint cmd/qmgrd cmd/runmqsc internal/crashtest internal/fap/testserver examples/go/send examples/go/receive"}, // programs
}

// within holds the arrows inside one layer: L1's, fakes to what they stand for, and those ARCHITECTURE.md names.
var within = map[string]string{
	"cmd/internal/stranded":  "internal/channel",
	"internal/pubsub/retain": "internal/pubsub internal/pubsub/record internal/store",
	"internal/changelog":     "internal/auth",
	"internal/trace":         "internal/pubsub",
	"internal/trace/spans":   "internal/flow/aggr",
	"internal/web/console":   "internal/diagnosis",
	"internal/diff":          "internal/export internal/admin/executor",
	"internal/monitor":       "internal/admin internal/admin/executor",
	"internal/qmgr/catalog":  "internal/store internal/changelog internal/instrument/events",
	"internal/qmgr/index":    "internal/store internal/pubsub/selector",
	"internal/qmgr/qmgrtest": "internal/admin",
	"internal/mqsc":          "internal/attr internal/mqi",
	"internal/objdef":        "internal/attr internal/mqi",
	"internal/msghead":       "internal/mqi",
	"internal/command":       "internal/objdef internal/attr internal/mqi",
	"internal/esql":          "internal/mqi",
	"internal/attr":          "internal/mqi",
	"internal/web/api":       "internal/recovery internal/diagnosis internal/diff internal/flow/deploy internal/export internal/auth/audit",
	"internal/cluster":       "internal/channel",
	"internal/auth/authtest": "internal/testnet internal/testnet/guide",
	"internal/channel":       "internal/fap",
	"internal/flow/deploy":   "internal/diff internal/admin/executor",
	"internal/flow/graph":    "internal/flow/message",
	"internal/flow":          "internal/flow/aggr",
	"internal/vfs":           "internal/invariants",
	"internal/obs":           "internal/vfs",
	"internal/paths":         "internal/vfs",
	"internal/testtier":      "internal/invariants",
	"internal/vfs/crashfs":   "internal/vfs",
	"internal/vfs/errfs":     "internal/vfs",

	"internal/diagnosis/inquiry": "internal/channel",
}

// barred is what a package must not import although its layer would allow it.
var barred = map[string]string{
	"internal/qmgr/index": "internal/clock internal/vfs internal/invariants internal/obs",
	"internal/client":     "internal/qmgr internal/store internal/web",
	"internal/libmqm":     "internal/qmgr internal/store internal/web internal/daemon",
	"cmd/runmqsc":         "internal/qmgr internal/store internal/daemon internal/pubsub internal/xmitq",
}

// only names third-party modules that one part of the tree alone may import.
var only = map[string]string{
	"github.com/go-ldap/ldap":             "internal/auth/directory internal/auth/authtest",
	"github.com/go-jose/go-jose":          "internal/auth/token internal/auth/authtest",
	"go.etcd.io/bbolt":                    "internal/store internal/group/sharing/node",
	"github.com/spf13/cobra":              "cmd/",
	"github.com/chzyer/readline":          "cmd/",
	"github.com/prometheus/client_golang": "internal/obs internal/web",
	"go.opentelemetry.io":                 "internal/trace/spans",
	"go.etcd.io/raft":                     "internal/replica",
	"go.etcd.io/etcd":                     "internal/group/sharing",
}

type pkg struct {
	ImportPath string
	Imports    []string
}

func listPackages(t *testing.T) []pkg {
	t.Helper()
	out, err := exec.Command("go", "list", "-json=ImportPath,Imports", "./...").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	var pkgs []pkg
	dec := json.NewDecoder(strings.NewReader(string(out)))
	for dec.More() {
		var p pkg
		if err := dec.Decode(&p); err != nil {
			t.Fatal(err)
		}
		pkgs = append(pkgs, p)
	}
	return pkgs
}

// home is the longest entry of the layer table that p is or lies below.
func home(p string) (string, int, bool) {
	best, level := "", 0
	for _, l := range layers {
		for _, e := range strings.Fields(l.pkgs) {
			if (p == e || strings.HasPrefix(p, e+"/")) && len(e) > len(best) {
				best, level = e, l.level
			}
		}
	}
	return best, level, best != ""
}

func under(list, p string) bool {
	for _, e := range strings.Fields(list) {
		if p == e || strings.HasPrefix(p, strings.TrimSuffix(e, "/")+"/") {
			return true
		}
	}
	return false
}

// TestLayers: imports only point down (ARCHITECTURE.md, invariant 5).
func TestLayers(t *testing.T) {
	var outside []string
	for _, p := range listPackages(t) {
		from := strings.TrimPrefix(p.ImportPath, module)
		fromHome, fromLevel, ok := home(from)
		if !ok {
			if from != strings.TrimSuffix(module, "/") && !strings.HasPrefix(from, "mq") {
				outside = append(outside, from)
			}
			continue
		}
		for _, imp := range p.Imports {
			checkImport(t, from, fromHome, fromLevel, imp)
		}
	}
	sort.Strings(outside)
	for _, p := range outside {
		t.Errorf("%s has no place in the layers: add it to ARCHITECTURE.md and to this test", p)
	}
}

func checkImport(t *testing.T, from, fromHome string, fromLevel int, imp string) {
	t.Helper()
	to, ours := strings.CutPrefix(imp, module)
	if !ours {
		for mod, where := range only {
			if (imp == mod || strings.HasPrefix(imp, mod+"/")) && !under(where, from) {
				t.Errorf("%s imports %s, which is for %s alone", from, mod, where)
			}
		}
		return
	}
	toHome, toLevel, ok := home(to)
	switch {
	case !ok || toHome == fromHome:
	case under(barred[fromHome], to):
		t.Errorf("%s must not import %s", from, to)
	case toHome == "internal/web" && from != "internal/daemon":
		t.Errorf("%s imports the HTTP server; use internal/web/api", from)
	case toLevel < fromLevel:
	case under(within[from], to), under(within[fromHome], to):
	default:
		t.Errorf("%s (layer %d) imports %s (layer %d)", from, fromLevel, to, toLevel)
	}
}
