package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/guide"
)

// containerTools sets up the stand-ins of engine_test.go. The container runs as the test's user, so nothing changes owner.
const containerTools = `export MQ_PORT=1414 HTTPS_PORT=9443 GORACE=atexit_sleep_ms=0
cp "$REPOSITORY/Dockerfile" .
copy_examples compose kubernetes
mkdir engine
for name in docker kubectl entrypoint; do ln -s "$engine" engine/$name; done
PATH=$PWD/engine:$PATH
sudo() { [ "$1" = chown ]; }
`

// productionSecrets are the files that the Compose and Kubernetes recipes start from.
const productionSecrets = `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365 -subj /CN=qm1 \
  -addext subjectAltName=DNS:localhost -keyout tls.key -out tls.crt
(umask 077 && echo orders-secret >password.txt)
cp tls.key tls.crt password.txt examples/compose/
`

const admitsOnlyOrders = `put() { qmgrd put QM1 APP.ORDERS --connect localhost:1414 --channel APP --tls-ca tls.crt "$@" <<<hi; }
put --user orders --password-file password.txt
{ put 2>&1 || true; } | grep 'reason 2035'
answers 200 /ibmmq/rest/v3/messaging/qmgr/QM1/queue/APP.ORDERS/message --cacert tls.crt -u orders:orders-secret
answers 401 /ibmmq/rest/v3/messaging/qmgr/QM1/queue/APP.ORDERS/message --cacert tls.crt
`

func runContainerGuide(t *testing.T, script string) string {
	engine, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return runScript(t, containerTools+script, "engine="+engine)
}

func TestDockerRecipeRunsAsPrinted(t *testing.T) {
	testtier.Long(t)
	out := runContainerGuide(t, guide.Find(t, "containers.md", "docker run")+`test -s qm1.bak
(umask 077 && echo passw0rd >password)
qmgrd put QM1 DEV.QUEUE.1 --connect localhost:1414 --channel DEV.APP.SVRCONN --user app --password-file password <<<hi
refused --channel DEV.APP.SVRCONN
refused --channel DEV.ADMIN.SVRCONN
admits_only_admin`)
	if !strings.Contains(out, "QUEUE(DEV.QUEUE.1)") {
		t.Errorf("the queues were not displayed:\n%s", out)
	}
}

func TestComposeRecipeRunsAsPrinted(t *testing.T) {
	testtier.Long(t)
	runContainerGuide(t, productionSecrets+guide.Find(t, "containers.md", "compose up")+admitsOnlyOrders)
}

func TestKubernetesRecipeRunsAsPrinted(t *testing.T) {
	testtier.Long(t)
	page, err := os.ReadFile("../../docs/kubernetes.md")
	applies := regexp.MustCompile("Apply changed MQSC \\| `(.*)`").FindSubmatch(page)
	if applies == nil {
		t.Fatalf("the command that applies MQSC is missing: %v", err)
	}
	runContainerGuide(t, productionSecrets+guide.Find(t, "kubernetes.md", "kubectl apply")+admitsOnlyOrders+fmt.Sprintf(`
(umask 077 && echo changed-secret >changed.txt)
kubectl create secret generic qm1-users --from-file=orders=changed.txt
for _ in $(seq 60); do if put --user orders --password-file changed.txt; then break; fi; sleep 1; done
{ put --user orders --password-file password.txt 2>&1 || true; } | grep 'reason 2035'
%s | grep 'Nothing to change'
put --user orders --password-file changed.txt`, applies[1]))
}

func TestImageServesKeysOfAnyName(t *testing.T) {
	testtier.Long(t)
	runContainerGuide(t, `pki=$TMPDIR/root/etc/mqm/pki
mkdir -p $pki/keys/mykey $pki/trust/0
for name in key client; do
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$name -addext subjectAltName=DNS:localhost \
    -keyout $name.key -out $name.crt
done
cp key.key key.crt $pki/keys/mykey
cp client.crt $pki/trust/0
`+guide.Find(t, "containers.md", "docker run")+`(umask 077 && echo passw0rd >password)
put() { qmgrd put QM1 DEV.QUEUE.1 --connect localhost:1414 --channel DEV.APP.SVRCONN --user app --password-file password "$@" <<<hi; }
if put; then exit 1; fi
docker exec -i qm1 runmqsc QM1 <<<'ALTER CHANNEL(DEV.APP.SVRCONN) CHLTYPE(SVRCONN) SSLCAUTH(REQUIRED)'
sed 's/^/  /' key.crt >indented.crt
put --tls-ca indented.crt --tls-cert client.crt --tls-key client.key`)
}
