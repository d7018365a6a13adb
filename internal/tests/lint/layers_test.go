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
	{0, "internal/auth/tlsconfig/publicroots internal/tests/certtest internal/base/clock internal/base/ctxio internal/base/vfs internal/base/obs internal/base/invariants internal/base/paths internal/tests/leaks internal/base/testtier internal/base/memory/buffers internal/base/memory/membudget internal/base/textfile internal/version"},
	{1, "internal/base/adminsock internal/base/stagger internal/base/paths/resolve internal/base/systemd internal/wire/amqp/codec internal/network/channel/route internal/admin/diagnosis/netview internal/mqi internal/mqsc/attr internal/mqsc internal/flowdef/esql internal/mqsc/objdef internal/mqi/msghead internal/mqsc/command"},
	{2, "internal/qmgr/backend internal/qmgr/changelog internal/qmgr/trace internal/qmgr/attrvalue internal/qmgr/delaymsg internal/qmgr/mdcheck internal/qmgr/catalog internal/qmgr/index internal/mqsc/decode internal/qmgr/instrument internal/qmgr/hosted internal/ha/standby internal/flowdef/graph internal/flow/waits internal/flowdef/message internal/network/distpub/hierarchy internal/network/cluster/directory internal/network/cluster/repos internal/network/cluster/workload internal/pubsub internal/xmitq internal/qmgr/mover internal/auth internal/store internal/network/group/sharing"},
	{3, "internal/store/spool internal/auth/tlsconfig internal/auth/directory internal/auth/token internal/qmgr internal/ha/replica"},
	{4, "internal/wire internal/ha/recovery internal/admin/diagnosis internal/tests/qmgrtest internal/network/channel/tracer internal/auth/audit internal/server/web/api internal/server/web/console internal/flowdef/flowdraw internal/flow/deploy internal/admin internal/admin/diff internal/admin/export internal/admin/monitor internal/store/backup cmd/internal/qload internal/admin/dlq internal/network/distpub/proxysub internal/network/distpub/replay internal/network/distpub/topicroute"},
	{5, "internal/daemon/spans internal/network/inquiry cmd/internal/stranded internal/server/amqp internal/network/cluster internal/daemon/nativeha internal/network/group internal/network/distpub internal/server/web internal/server/fap internal/network/channel internal/admin/pcf internal/flow internal/flow/aggr"},
	{6, "internal/flowdef/flowimport internal/daemon internal/client"},
	{7, "internal/tests/faptest internal/client/libmqm cmd/internal/clientenv cmd/internal/keydb cmd/internal/password cmd/qmgrd/internal/cli"},
	{8, "cmd/qmgrd-mqi libmqm/test internal/tests/authtest internal/tests/testnet/guide internal/tests/testnet/soak internal/tests/testnet/routes internal/tests/testnet internal/tests/lint cmd/qmgrd cmd/runmqsc internal/tests/crashtest internal/tests/testserver examples/go/send examples/go/receive"}, // programs
}

// within holds the arrows inside one layer: L1's, fakes to what they stand for, and those ARCHITECTURE.md names.
var within = map[string]string{
	"internal/network/group/sharing": "internal/qmgr/backend",
	"cmd/internal/stranded":          "internal/network/channel",
	"internal/pubsub/retain":         "internal/pubsub internal/pubsub/record internal/store",
	"internal/qmgr/changelog":        "internal/auth",
	"internal/qmgr/trace":            "internal/pubsub",
	"internal/daemon/spans":          "internal/flow/aggr",
	"internal/server/web/console":    "internal/admin/diagnosis",
	"internal/admin/diff":            "internal/admin/export internal/admin/executor",
	"internal/admin/monitor":         "internal/admin internal/admin/executor",
	"internal/qmgr/catalog":          "internal/store internal/qmgr/changelog internal/qmgr/instrument/events",
	"internal/qmgr/index":            "internal/store internal/pubsub/selector",
	"internal/tests/qmgrtest":        "internal/admin",
	"internal/mqsc":                  "internal/mqsc/attr internal/mqi",
	"internal/mqsc/objdef":           "internal/mqsc/attr internal/mqi",
	"internal/mqi/msghead":           "internal/mqi",
	"internal/mqsc/command":          "internal/mqsc/objdef internal/mqsc/attr internal/mqi",
	"internal/flowdef/esql":          "internal/mqi",
	"internal/mqsc/attr":             "internal/mqi",
	"internal/server/web/api":        "internal/ha/recovery internal/admin/diagnosis internal/admin/diff internal/flow/deploy internal/admin/export internal/auth/audit",
	"internal/network/cluster":       "internal/network/channel",
	"internal/tests/authtest":        "internal/tests/testnet internal/tests/testnet/guide",
	"internal/network/channel":       "internal/server/fap",
	"internal/flow/deploy":           "internal/admin/diff internal/admin/executor",
	"internal/flowdef/graph":         "internal/flowdef/message",
	"internal/flow":                  "internal/flow/aggr",
	"internal/base/vfs":              "internal/base/invariants",
	"internal/base/obs":              "internal/base/vfs",
	"internal/base/paths":            "internal/base/vfs",
	"internal/base/testtier":         "internal/base/invariants",
	"internal/base/vfs/crashfs":      "internal/base/vfs",
	"internal/base/vfs/errfs":        "internal/base/vfs",

	"internal/network/inquiry": "internal/network/channel",
}

// barred is what a package must not import although its layer would allow it.
var barred = map[string]string{
	"internal/qmgr/index":    "internal/base/clock internal/base/vfs internal/base/invariants internal/base/obs",
	"internal/client":        "internal/qmgr internal/store internal/server/web",
	"internal/client/libmqm": "internal/qmgr internal/store internal/server/web internal/daemon",
	"cmd/runmqsc":            "internal/qmgr internal/store internal/daemon internal/pubsub internal/xmitq",
}

// only names third-party modules that one part of the tree alone may import.
var only = map[string]string{
	"github.com/go-ldap/ldap":             "internal/auth/directory internal/tests/authtest",
	"github.com/go-jose/go-jose":          "internal/auth/token internal/tests/authtest",
	"go.etcd.io/bbolt":                    "internal/store internal/network/group/sharing/node",
	"github.com/spf13/cobra":              "cmd/",
	"github.com/chzyer/readline":          "cmd/",
	"github.com/prometheus/client_golang": "internal/base/obs internal/server/web",
	"go.opentelemetry.io":                 "internal/daemon/spans",
	"go.etcd.io/raft":                     "internal/ha/replica",
	"go.etcd.io/etcd":                     "internal/network/group/sharing",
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
	case toHome == "internal/server/web" && from != "internal/daemon":
		t.Errorf("%s imports the HTTP server; use internal/server/web/api", from)
	case toLevel < fromLevel:
	case under(within[from], to), under(within[fromHome], to):
	default:
		t.Errorf("%s (layer %d) imports %s (layer %d)", from, fromLevel, to, toLevel)
	}
}
