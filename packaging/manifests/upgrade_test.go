package main

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// clusterWith returns the URL of a mock API server that has the StatefulSet of release qm1, installed with these values.
func clusterWith(t *testing.T, values string) string {
	t.Helper()
	objects, err := decode(bytes.NewReader(output(t, "helm", "template", "qm1", chart, "--set", values, "-s", "templates/statefulset.yaml")))
	if err != nil {
		t.Fatal(err)
	}
	statefulSet, err := json.Marshal(objects[0])
	if err != nil {
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	reply := func(path, body string) {
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, body)
		})
	}
	reply("/version", `{"major":"1","minor":"34","gitVersion":"v1.34.0"}`)
	reply("/api", `{"versions":["v1"]}`)
	reply("/api/v1", `{"groupVersion":"v1","resources":[{"name":"services","kind":"Service","namespaced":true},
		{"name":"configmaps","kind":"ConfigMap","namespaced":true}]}`)
	reply("/apis", `{"groups":[{"name":"apps","versions":[{"groupVersion":"apps/v1","version":"v1"}]}]}`)
	reply("/apis/apps/v1", `{"groupVersion":"apps/v1","resources":[{"name":"statefulsets","kind":"StatefulSet","namespaced":true}]}`)
	reply("/apis/apps/v1/namespaces/default/statefulsets/qm1", string(statefulSet))
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server.URL
}

func TestUpgradeKeepsTheQueueManager(t *testing.T) {
	requireHelm(t)
	t.Setenv("KUBECONFIG", os.DevNull)
	t.Setenv("KUBECACHEDIR", t.TempDir())
	for _, c := range []struct{ installed, upgraded, want string }{
		{"queueManager=SHOP", "cpu=2", "queueManager cannot change from SHOP to QM1"},
		{"replicated=true", "cpu=2", "replicated cannot change from true to false"},
		{"cpu=1", "replicated=true", "replicated cannot change from false to true"},
		{"queueManager=SHOP,replicated=true", "queueManager=SHOP,replicated=true,cpu=2", "cpu: 2,"},
	} {
		out, err := exec.Command("helm", "template", "qm1", chart, "--set", c.upgraded, "--is-upgrade", "--dry-run=server",
			"--disable-openapi-validation", "--namespace", "default", "--kube-apiserver", clusterWith(t, c.installed)).CombinedOutput()
		if !strings.Contains(string(out), c.want) {
			t.Errorf("from %s to %s: want %q, got %v\n%s", c.installed, c.upgraded, c.want, err, out)
		}
	}
}
