package lint

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// Every command runs the initializers of all packages in its program, and qmgrd flow run promises to open no socket.
func TestProgramsDoNotLinkEmbeddedEtcd(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", "./cmd/qmgrd", "./cmd/runmqsc").Output()
	linked := strings.Fields(string(out))
	if err != nil || !slices.Contains(linked, "go.etcd.io/etcd/server/v3/etcdserver") {
		t.Fatalf("go list did not find etcd's server: %v", err)
	}
	if slices.Contains(linked, "go.etcd.io/etcd/server/v3/embed") {
		t.Error("a program links etcd's package embed, whose initializer reads the routing table through netlink sockets")
	}
}
