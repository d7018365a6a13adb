package main

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
)

const chart = "../helm/qmgrd"

func requireHelm(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath("helm"); err != nil && os.Getenv("REQUIRE_TOOLS") != "1" {
		t.Skip("helm is not installed")
	}
}

func output(t *testing.T, program string, args ...string) []byte {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return out
}

func TestExamplesAreRenderedFromTheChart(t *testing.T) {
	requireHelm(t)
	output(t, "helm", "lint", "--strict", chart)
	output(t, "helm", "lint", "--strict", chart, "--set", "replicated=true")
	dir := t.TempDir()
	output(t, "../helm/render-examples", dir)
	if out, err := exec.Command("diff", "-ru", "../../examples/kubernetes", dir).CombinedOutput(); err != nil {
		t.Errorf("run make manifests: %v\n%s", err, out)
	}
}

func TestEveryValueReachesTheManifest(t *testing.T) {
	requireHelm(t)
	const script = "  * indented\n---\nDEFINE QLOCAL(A) DESCR('{{ \"é\" }}: <#>')\r\n"
	file := filepath.Join(t.TempDir(), "config.mqsc")
	if err := os.WriteFile(file, []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	effects := map[string]string{
		"queueManager=NO":                    `"value":"NO"`,
		"replicated=true":                    `"shop-2.shop-replication(9414)"`,
		"storage.size=50Gi":                  `"storage":"50Gi"`,
		"storage.className=fast":             `"storageClassName":"fast"`,
		"image.repository=r/q,image.tag=v1":  `"image":"r/q:v1"`,
		"image.pullPolicy=Never":             `"imagePullPolicy":"Never"`,
		"image.pullSecrets={pull}":           `"imagePullSecrets":[{"name":"pull"}]`,
		"secrets.tls=a":                      `"tls","secret":{"secretName":"a"`,
		"secrets.users=b":                    `"users","secret":{"secretName":"b"`,
		"secrets.replication=c":              `"replication","secret":{"secretName":"c"`,
		"serviceType=NodePort":               `"type":"NodePort"`,
		"metrics=true":                       `"MQ_ENABLE_METRICS"`,
		"timeZone=Asia/Tokyo":                `"Asia/Tokyo"`,
		"cpu=2":                              `"cpu":"2"`,
		"memoryMiB=4096":                     `"2800MiB"`,
		"terminationGracePeriodSeconds=300":  `"MQ_GRACE_PERIOD","value":"295"`,
		"secrets.mqsc=d":                     `"mqsc","secret":{"secretName":"d"`,
		"secretMounts.ca=/etc/mqm/pki/trust": `"secret-0","readOnly":true,"mountPath":"/etc/mqm/pki/trust"`,
		"secretMounts.link=/link":            `"secret-1","secret":{"secretName":"link"`,
		"env.LARGE=20000000":                 `"LARGE","value":"20000000"`,
		"env.NO=a: #b":                       `"NO","value":"a: #b"`,
		"podAnnotations.scrape=true":         `"annotations":{"scrape":"true"}`,
		"serviceAnnotations.lb=internal":     `"annotations":{"lb":"internal"}`,
		"recoveryServiceType=LoadBalancer":   `"statefulset.kubernetes.io/pod-name":"shop-2"},"type":"LoadBalancer"`,
		"userID=1000680000":                  `"runAsUser":1000680000`,
		"nodeSelector.disk=ssd":              `"nodeSelector":{"disk":"ssd"}`,
		"tolerations[0].key=mq":              `"tolerations":[{"key":"mq"}]`,
	}
	args := []string{"template", "shop", chart, "--set-file", "mqsc=" + file, "--set-file", "ini=" + file}
	for value := range effects {
		args = append(args, "--set", value)
	}
	objects, err := decode(bytes.NewReader(output(t, "helm", args...)))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"config.mqsc", "config.ini"} {
		if got := objects[0].(*core.ConfigMap).Data[name]; got != script {
			t.Errorf("%s became %q", name, got)
		}
	}
	effects["ini"] = `"mountPath":"/etc/mqm/config.ini","subPath":"config.ini"`
	effects["the scripts' order"] = `["start","--mqsc","/etc/qmgrd","--mqsc","/run/secrets/mqsc"]`
	manifest, err := json.Marshal(objects)
	if err != nil {
		t.Fatal(err)
	}
	for value, want := range effects {
		if !strings.Contains(string(manifest), want) {
			t.Errorf("%s: the manifest lacks %s", value, want)
		}
	}
}

func TestChartNamesWhatItRefuses(t *testing.T) {
	requireHelm(t)
	for _, c := range []struct{ release, value, want string }{
		{"qm1", "replicas=3", "replicas"},
		{"qm1", "replicated=no", "replicated"},
		{"qm1", "queueManager=QM-1", "queueManager"},
		{"qm1", "storage.size=10GB", "size"},
		{"qm1", "memoryMiB=1", "memoryMiB"},
		{"qm1", "env.MQ_QMGR_NAME=QM2", "use the value queueManager"},
		{"qm1", "env.MQ_NATIVE_HA_INSTANCE_0_NAME=a", "use the value replicated"},
		{"qm1", "secretMounts.ca=trust", "secretMounts"},
		{"qm1", "secretMounts.data=/mnt/mqm", "already used for the data volume"},
		{"qm1", "secretMounts.a=/x,secretMounts.b=/x/", "already used for secretMounts.a"},
		{"qm1", "replicated=true,secretMounts.a=/etc/mqm/ha/pki/keys/ha", "already used for the replication key"},
		{"qm1", "userID=0", "userID"},
		{"qm1", "recoveryServiceType=NodePort", "needs replicated"},
		{"qm.1", "replicated=true", "release name"},
	} {
		out, err := exec.Command("helm", "template", c.release, chart, "--set", c.value).CombinedOutput()
		if err == nil || !strings.Contains(string(out), c.want) {
			t.Errorf("%s with %s: %v\n%s", c.release, c.value, err, out)
		}
	}
}

func renderPod(t *testing.T, options ...string) core.PodSpec {
	t.Helper()
	objects, err := decode(bytes.NewReader(output(t, "helm", append([]string{"template", "qm1", chart}, options...)...)))
	if err != nil {
		t.Fatal(err)
	}
	return objects[len(objects)-1].(*apps.StatefulSet).Spec.Template.Spec
}

func TestOpenShiftAssignsTheIDs(t *testing.T) {
	requireHelm(t)
	const (
		openShift = "--api-versions=security.openshift.io/v1"
		rest      = `"seccompProfile":{"type":"RuntimeDefault"}}`
		assigned  = `{"runAsNonRoot":true,` + rest
		fixed     = `{"runAsUser":1001,"runAsGroup":1001,"runAsNonRoot":true,"fsGroup":1001,` + rest
		container = `{"capabilities":{"drop":["ALL"]},"readOnlyRootFilesystem":true,"allowPrivilegeEscalation":false}`
	)
	for options, want := range map[string]string{
		"":                                   fixed,
		"--set=userID=null":                  fixed, // as with --reuse-values from an earlier chart
		"--set=userID=none":                  assigned,
		openShift:                            assigned,
		openShift + " --set=replicated=true": assigned,
		openShift + " --set=userID=1001":     fixed,
	} {
		pod := renderPod(t, strings.Fields(options)...)
		got, err := json.Marshal([]any{pod.SecurityContext, pod.Containers[0].SecurityContext})
		if err != nil || string(got) != "["+want+","+container+"]" {
			t.Errorf("%q: %s, %v", options, got, err)
		}
	}
}

func TestDefaultTagIsTheVersion(t *testing.T) {
	requireHelm(t)
	source, err := os.ReadFile("../../internal/version/version.go")
	_, tag, _ := strings.Cut(renderPod(t).Containers[0].Image, ":")
	if err != nil || !bytes.Contains(source, []byte(`Version = "`+tag+`"`)) {
		t.Errorf("the tag is %q: set appVersion in Chart.yaml to the version, and run make manifests (%v)", tag, err)
	}
}
