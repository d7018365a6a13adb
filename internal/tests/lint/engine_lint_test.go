package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// testSupport is code that only tests and generators use. No rule below applies to it.
const testSupport = `internal/tests/testnet internal/tests/authtest internal/base/clock/clocktest internal/store/storetest internal/base/vfs/crashfs
	internal/base/vfs/errfs internal/wire/wiretest internal/mqsc/attr/gen internal/mqsc/attr/gendoc internal/mqsc/attr/effects/page.go internal/mqi/gen
	internal/client/libmqm/gen`

// separate folders do not share the exceptions of the folder that contains them.
const separate = "internal/daemon/nativeha internal/daemon/spans internal/client/libmqm"

func covers(exception, file string) bool {
	return under(exception, file) && (!under(separate, file) || under(separate, exception))
}

// rule forbids some names of the standard library in every source file of the module.
type rule struct {
	packages string // import paths
	names    string // or * for all
	advice   string
	// exceptions gives the reason for each file or folder that may use the names.
	exceptions map[string]string
}

// TestTimeComesFromClock checks ARCHITECTURE.md, invariant 7.
func TestTimeComesFromClock(t *testing.T) {
	rule{"time", "Now Sleep Since Until After AfterFunc Tick NewTimer NewTicker", "use clock", map[string]string{
		"internal/base/clock":                      "it implements the clock",
		"cmd mq internal/daemon":                   "the programs and the client library, which choose the real clock",
		"internal/client internal/client/libmqm":   "the application's side of a connection, whose sockets have real deadlines",
		"internal/network/group/sharing/node":      "it supervises etcd, whose timers cannot be replaced",
		"internal/network/group/sharing/signal.go": "pauses between requests to etcd",
		"internal/store/spool/turn.go":             "a pause between attempts to write to a full disk",
		"internal/base/memory":                     "the process's memory is measured in real time",
		"internal/admin/monitor/cpu.go":            "the process's CPU time is compared with real time",
	}}.check(t)
}

// TestFilesComeFromVFS checks ARCHITECTURE.md, invariant 7.
func TestFilesComeFromVFS(t *testing.T) {
	names := "Open OpenFile Create CreateTemp ReadFile WriteFile Mkdir MkdirAll MkdirTemp Remove RemoveAll Rename ReadDir Stat Lstat Truncate"
	rule{"os", names, "use vfs", map[string]string{
		"internal/base/vfs": "it implements the file system",
		"cmd internal/daemon internal/base/paths internal/ha/standby internal/store/backup internal/base/systemd": "they lay out, lock and copy the host's directories",
		"internal/mqsc/load":                "it lists the folders of scripts that an operator provides",
		"internal/daemon/spans/settings.go": "it checks the certificates that the SDK will read",
		"internal/base/textfile internal/auth/tlsconfig internal/auth/token internal/flowdef/flowimport":        "they read files that an operator provides",
		"internal/client internal/client/libmqm":                                                                "an application's configuration and keys",
		"internal/base/obs internal/server/web/console/errorlog.go internal/qmgr/changelog/read.go":             "the error log and the change log",
		"internal/network/group/sharing/node internal/network/group/service.go internal/network/group/leave.go": "the group directory, which etcd opens directly",
	}}.check(t)
}

func TestRandomNumbersComeFromTheCaller(t *testing.T) {
	rule{"math/rand math/rand/v2", "*", "take a seed from the caller", map[string]string{
		"internal/qmgr/runtime.go":                      "the start of the identifiers, which must differ from run to run",
		"internal/flow/compute.go":                      "the seed of ESQL's RAND",
		"internal/network/group/sharing/node/create.go": "the choice of a free port",
		"internal/client/libmqm/agent/put.go":           "the start of the identifiers of asynchronous puts",
		"internal/client":                               "channel weights and the jitter of reconnection",
	}}.check(t)
}

// TestLocksAreWatched: a plain mutex would hide from the lock checks what is held over a sync or a write to a peer.
func TestLocksAreWatched(t *testing.T) {
	rule{"sync", "Mutex RWMutex", "use a lock of internal/base/invariants", map[string]string{
		"internal/base/invariants":                  "it implements the checked locks",
		"internal/base/obs internal/base/clock":     "logging and reading the time are allowed under any lock, even a leaf",
		"internal/base/memory/membudget":            "the budget may be read under any lock",
		"internal/store/bolt_panic.go":              "these locks belong to bbolt",
		"mq internal/client internal/client/libmqm": "the client libraries run outside the queue manager",
	}}.check(t)
}

func TestOnlyAStartConsumesSavedMessages(t *testing.T) {
	rule{"github.com/qmgrd/qmgrd/internal/store", "Start Replicate Salvage", "use store.Open", map[string]string{
		"internal/daemon/store.go internal/daemon/simulate.go": "the start of a queue manager",
		"internal/ha/replica":                                             "the start that converts it to a replicated one",
		"internal/daemon/qmdir/create.go":                                 "a new store, which has no saved messages",
		"internal/daemon/qmdir/backup.go cmd/internal/stranded/damage.go": "an unpacked backup, which is not used after an interruption",
	}}.check(t)
}

// check reports each use outside the exceptions, and each exception that nothing needs.
func (r rule) check(t *testing.T) {
	var exempt []string
	for paths := range r.exceptions {
		exempt = append(exempt, strings.Fields(paths)...)
	}
	needed := map[string]bool{}
	for _, name := range goFiles(t) {
		if strings.HasSuffix(name, "_test.go") || under(testSupport, name) {
			continue
		}
		set, f := parse(t, name)
		for _, use := range r.uses(f) {
			if i := slices.IndexFunc(exempt, func(e string) bool { return covers(e, name) }); i >= 0 {
				needed[exempt[i]] = true
			} else {
				t.Errorf("%s: %s.%s: %s", set.Position(use.Pos()), use.X, use.Sel, r.advice)
			}
		}
	}
	for _, e := range exempt {
		if !needed[e] {
			t.Errorf("%s no longer needs its exception", e)
		}
	}
}

func (r rule) uses(f *ast.File) (uses []*ast.SelectorExpr) {
	var imported []string
	for _, spec := range f.Imports {
		switch p, _ := strconv.Unquote(spec.Path.Value); {
		case !slices.Contains(strings.Fields(r.packages), p):
		case spec.Name != nil:
			imported = append(imported, spec.Name.Name)
		default:
			imported = append(imported, path.Base(strings.TrimSuffix(p, "/v2")))
		}
	}
	ast.Inspect(f, func(n ast.Node) bool {
		if sel, ok := n.(*ast.SelectorExpr); ok {
			id, ok := sel.X.(*ast.Ident)
			if ok && id.Obj == nil && slices.Contains(imported, id.Name) && (r.names == "*" || slices.Contains(strings.Fields(r.names), sel.Sel.Name)) {
				uses = append(uses, sel)
			}
		}
		return true
	})
	return uses
}

// goFiles lists the Go files of this module.
func goFiles(t *testing.T) (names []string) {
	t.Helper()
	err := filepath.WalkDir(".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != ".":
			modules, _ := filepath.Glob(filepath.Join(name, "go.mod"))
			if len(modules) > 0 || d.Name() == "testdata" || d.Name() == "node_modules" || strings.HasPrefix(d.Name(), ".") {
				return fs.SkipDir
			}
		case strings.HasSuffix(name, ".go"):
			names = append(names, name)
		}
		return nil
	})
	if err != nil || len(names) < 500 {
		t.Fatalf("found only %d Go files: %v", len(names), err)
	}
	return names
}

// The rules run one after another, and share the parsed files.
var (
	positions = token.NewFileSet()
	parsed    = map[string]*ast.File{}
)

func parse(t *testing.T, name string) (*token.FileSet, *ast.File) {
	t.Helper()
	if parsed[name] == nil {
		f, err := parser.ParseFile(positions, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		parsed[name] = f
	}
	return positions, parsed[name]
}
