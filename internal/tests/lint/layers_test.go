package lint

import (
	"encoding/json"
	"os/exec"
	"strings"
	"testing"
)

const module = "github.com/qmgrd/qmgrd/"

// layers is the diagram of ARCHITECTURE.md, from the top. A folder imports only from itself and from lower rows.
var layers = []string{
	"internal/tests libmqm/test",
	"cmd examples",
	"mq",
	"internal/daemon",
	"internal/server",
	"internal/network internal/flow",
	"internal/admin internal/ha",
	"internal/qmgr internal/client",
	"internal/pubsub internal/auth internal/flowdef",
	"internal/store internal/mqsc internal/wire internal/xmitq",
	"internal/mqi internal/base internal/version packaging/systemd docs",
}

// Commands use the HTTP server through its API, so that they do not link it.
const (
	httpServer = "internal/server/web"
	httpAPI    = "internal/server/web/api"
)

// barred is what a package must not import although its layer would allow it.
var barred = map[string]string{
	"internal/store/backup":  "go.etcd.io/bbolt",
	"internal/store/spool":   "go.etcd.io/bbolt",
	"internal/qmgr/index":    "internal/base/clock internal/base/vfs internal/base/invariants internal/base/obs",
	"internal/client":        "internal/qmgr internal/store internal/server/web",
	"internal/client/libmqm": "internal/qmgr internal/store internal/server/web internal/daemon",
	"cmd/runmqsc":            "internal/qmgr internal/store internal/daemon internal/pubsub internal/xmitq docs",
	"internal":               "docs",

	"internal/network/distpub/routing":  effects,
	"internal/network/distpub/recovery": effects,
	"internal/network/distpub/proxysub": effects,
}

// effects are the packages that rules without I/O must not use.
const effects = "internal/qmgr internal/store internal/base/clock internal/base/obs github.com/rs/zerolog"

// only names third-party modules that one part of the tree alone may import.
var only = map[string]string{
	"github.com/go-ldap/ldap":             "internal/auth/directory internal/tests/authtest",
	"github.com/go-jose/go-jose":          "internal/auth/token internal/tests/authtest",
	"go.etcd.io/bbolt":                    "internal/store internal/network/group/sharing/node",
	"github.com/eclipse":                  "internal/wire/mqtt",
	"github.com/coder/websocket":          "internal/wire/mqtt/websocket",
	"github.com/spf13/cobra":              "cmd/",
	"github.com/gomarkdown/markdown":      "internal/admin/manual",
	"github.com/chzyer/readline":          "cmd/",
	"github.com/prometheus/client_golang": "internal/server/web",
	"go.opentelemetry.io":                 "internal/daemon/spans",
	"go.etcd.io/raft":                     "internal/ha/replica",
	"go.etcd.io/etcd":                     "internal/network/group/sharing internal/tests/testnet/memetcd",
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

// folderOf returns the entry of layers that contains a package, and its row. folder is blank if there is none.
func folderOf(p string) (folder string, row int) {
	for row, folders := range layers {
		for folder := range strings.FieldsSeq(folders) {
			if under(folder, p) {
				return folder, row
			}
		}
	}
	return "", 0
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
	for _, p := range listPackages(t) {
		from := strings.TrimPrefix(p.ImportPath, module)
		if folder, _ := folderOf(from); folder == "" {
			t.Errorf("%s has no place in the layers: put it in one of the folders of ARCHITECTURE.md", from)
			continue
		}
		for _, imported := range p.Imports {
			if why := forbidden(from, imported); why != "" {
				t.Errorf("%s imports %s, %s", from, strings.TrimPrefix(imported, module), why)
			}
		}
	}
}

func TestLayersRefuseEachKindOfImport(t *testing.T) {
	for from, imported := range map[string]string{
		"internal/store/backup": module + "internal/qmgr",
		"internal/flow":         module + "internal/network/channel",
		"cmd/qmgrd":             module + "internal/tests/testnet",
		"internal/qmgr/index":   module + "internal/base/clock",
		"internal/server/amqp":  module + "internal/server/web/signin",
		"internal/qmgr":         "go.etcd.io/bbolt",
	} {
		if forbidden(from, imported) == "" {
			t.Errorf("%s may import %s", from, imported)
		}
	}
}

// forbidden says why a package must not have an import, or returns "".
func forbidden(from, imported string) string {
	to, ours := strings.CutPrefix(imported, module)
	for user, list := range barred {
		if under(user, from) && under(list, to) {
			return "which is barred for " + user
		}
	}
	if !ours {
		for library, users := range only {
			if under(library, imported) && !under(users, from) {
				return "which is for " + users + " alone"
			}
		}
		return ""
	}
	fromFolder, fromRow := folderOf(from)
	toFolder, toRow := folderOf(to)
	isServer := func(p string) bool { return under(httpServer, p) && !under(httpAPI, p) }
	switch {
	case isServer(to) && !isServer(from) && from != "internal/daemon":
		return "which is the HTTP server; use " + httpAPI
	case toFolder != fromFolder && toRow <= fromRow:
		return "which is not in a lower layer"
	}
	return ""
}
