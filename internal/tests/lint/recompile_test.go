package lint

import (
	"os/exec"
	"strings"
	"testing"
)

// maxRecompiled allows for a package's test doubles and its closest users.
const maxRecompiled = 4

// If a folder has tests inside its package, Go compiles again every package through which the folder's other tests import it.
// Through testnet, that is most of the server.
func TestTestsDoNotCompileTheServerAgain(t *testing.T) {
	out, err := exec.Command("go", "list", "-test", "-deps", "-f", "{{if .ForTest}}{{.ForTest}} {{.ImportPath}}{{end}}", "./...").Output()
	if err != nil || len(out) == 0 {
		t.Fatalf("go list found no tests: %v", err)
	}
	recompiled := map[string][]string{}
	for line := range strings.Lines(strings.ReplaceAll(string(out), module, "")) {
		fields := strings.Fields(line)
		tested, compiled := fields[0], fields[1]
		if compiled != tested && compiled != tested+"_test" {
			recompiled[tested] = append(recompiled[tested], compiled)
		}
	}
	for tested, packages := range recompiled {
		if len(packages) > maxRecompiled {
			t.Errorf("the tests of %s compile %v again; move those that need a server to a package below internal/tests/testnet", tested, packages)
		}
	}
}
