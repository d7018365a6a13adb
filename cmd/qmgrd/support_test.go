package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/flow"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// supportRig is a data directory with the queue manager QM1.
type supportRig struct {
	*testing.T
	data string
}

func newSupportRig(t *testing.T) supportRig {
	r := supportRig{t, t.TempDir()}
	t.Setenv("QMGRD_LOOPBACK_ONLY", "1")
	t.Cleanup(func() { testnet.KillAll(r.data) })
	r.run("", "qmgrd", "create", "QM1")
	return r
}

func (r supportRig) run(stdin, program string, args ...string) string {
	r.Helper()
	out, err := tool(program, r.data, strings.NewReader(stdin), args...)
	if err != nil {
		r.Fatalf("%v\n%s", err, out)
	}
	return string(out)
}

func (r supportRig) path(name string) string { return filepath.Join(paths.Dir(r.data, "QM1"), name) }

func (r supportRig) read(name string) string {
	text, _ := os.ReadFile(r.path(name)) // the caller looks for a text
	return string(text)
}

func (r supportRig) write(name, text string) {
	if err := os.WriteFile(r.path(name), []byte(text), 0o600); err != nil {
		r.Fatal(err)
	}
}

// collect returns the files of a new support file, with the profiles decompressed.
func (r supportRig) collect(flags ...string) map[string]string {
	r.Helper()
	name := filepath.Join(r.TempDir(), "support.tar.gz")
	printed := r.run("", "qmgrd", append([]string{"support", "QM1", "-o", name}, flags...)...)
	if info, err := os.Stat(name); err != nil || info.Mode() != 0o600 {
		r.Fatalf("the file is not private: %v, %v", info, err)
	}
	packed, _ := os.ReadFile(name)
	files, archive := map[string]string{}, tar.NewReader(bytes.NewReader(r.gunzip(packed)))
	for {
		header, err := archive.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			r.Fatal(err)
		}
		data, _ := io.ReadAll(archive) // Next reports the error
		if strings.HasSuffix(header.Name, ".pprof") {
			data = r.gunzip(data)
		}
		files[header.Name] = string(data)
		if header.Name != "contents.txt" && !strings.Contains(files["contents.txt"], "  "+header.Name+" ") {
			r.Errorf("%s is not listed", header.Name)
		}
	}
	if !strings.HasPrefix(printed, files["contents.txt"]) {
		r.Errorf("the command printed:\n%s", printed)
	}
	return files
}

func (r supportRig) gunzip(packed []byte) []byte {
	plain, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		r.Fatal(err)
	}
	data, err := io.ReadAll(plain)
	if err != nil {
		r.Fatal(err)
	}
	return data
}

// want checks that each text, which is written as "FILE: TEXT", is in its file. Runs of spaces count as one.
func (r supportRig) want(files map[string]string, texts ...string) {
	r.Helper()
	for _, line := range texts {
		name, text, _ := strings.Cut(line, ": ")
		if !strings.Contains(strings.Join(strings.Fields(files[name]), " "), text) {
			r.Errorf("%s lacks %q:\n%.3000s", name, text, files[name])
		}
	}
}

const markedDefinitions = `DEFINE QLOCAL(IN) BOTHRESH(1) BOQNAME(FAILED) DESCR('MARKdescr')
DEFINE QLOCAL(FAILED) MAXDEPTH(1234)
DEFINE AUTHINFO(DIR) AUTHTYPE(IDPWLDAP) CONNAME('127.0.0.1(1)') SHORTUSR('uid') LDAPUSER('cn=x') LDAPPWD('MARKldap')
DEFINE CHANNEL(C) CHLTYPE(CLNTCONN) CONNAME('127.0.0.1(1)') USERID('u') PASSWORD('MARKchannel') SCYDATA('MARKexit')
ALTER QMGR KEYRPWD('MARKkeyrpwd') SSLCRYP('GSK_PKCS11=a;b;MARKcryp;')
DEFINE SERVICE(S) STARTCMD('/bin/true') STARTARG('--password MARKarg') STOPARG(MARKUNQUOTED)
DEFINE PROCESS(P) APPLICID('app MARKapp') ENVRDATA('TOKEN=MARKenv') USERDATA('MARKuserdata')
DEFINE SUB(S) TOPICSTR('t') DEST(FAILED) SELECTOR('card = ''MARKselector''')
SET CHLAUTH(C) TYPE(ADDRESSMAP) ADDRESS('127.0.0.9') USERSRC(NOACCESS)
SET AUTHREC PROFILE(IN) OBJTYPE(QUEUE) GROUP('root') AUTHADD(PUT)
DEFINE ESQL(E) SOURCE('CREATE COMPUTE MODULE M CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN +
  DECLARE secret CHARACTER ''MARKliteral''; +
  LOG EVENT SEVERITY 3 VALUES(InputRoot.XMLNSC.m.logged); +
  THROW USER EXCEPTION VALUES(InputRoot.XMLNSC.m.thrown); END; END MODULE;')
DEFINE FLOW(F) ESQL(E)
DEFINE FNODE(IN) FLOW(F) NTYPE(MQINPUT) QNAME(IN) DOMAIN(XMLNSC)
DEFINE FNODE(T) FLOW(F) NTYPE(TRACE) TRTEXT('MARKpattern\n${Root.XMLNSC.m.traced}')
DEFINE FNODE(TF) FLOW(F) NTYPE(TRACE) TRDEST(FILE) TRTEXT('${Root.XMLNSC.m.traced}')
DEFINE FNODE(C) FLOW(F) NTYPE(COMPUTE) MODULE('M')
DEFINE FWIRE(F) FROM(IN) TO(T)
DEFINE FWIRE(F) FROM(T) TO(TF)
DEFINE FWIRE(F) FROM(TF) TO(C)
START FLOW(F)
`

const markedINI = `# the password is MARKcomment
Channels:
   MaxChannels=77 # MARKremark
Variables:
   PW=MARKvariable
JWKS:
   IssuerName=idp
   Endpoint=https://127.0.0.1:1/keys?token=MARKtoken
   Authorization=Bearer MARKheader
OpenTelemetry:
   Endpoint=http://user:MARKurl@127.0.0.1:1
`

// logIn presents a password, a wrong one and a bearer token to the HTTPS port. It returns the tokens that the server has issued.
func (r supportRig) logIn(address string) (tokens []string) {
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM([]byte(r.read("https/tls.crt")))
	client := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: trusted}, DisableKeepAlives: true}}
	for _, try := range []struct{ path, body, authorization string }{
		{path: adminsock.LoginPath, body: `{"username": "alice", "password": "MARKpassword1234"}`},
		{path: adminsock.LoginPath, body: `{"username": "alice", "password": "MARKwrong"}`},
		{path: "/qmgrd/put?queue=IN&token=MARKquery", body: "MARKbody", authorization: "Bearer MARKbearer"},
	} {
		req, _ := http.NewRequest(http.MethodPost, "https://"+address+try.path, strings.NewReader(try.body)) // the URL is valid
		req.Header.Set("Content-Type", "application/json")
		if try.authorization != "" {
			req.Header.Set("Authorization", try.authorization)
		}
		resp, err := client.Do(req)
		if err != nil {
			r.Fatal(err)
		}
		resp.Body.Close()
		for _, cookie := range resp.Cookies() {
			tokens = append(tokens, cookie.Value)
		}
	}
	if len(tokens) != 1 {
		r.Fatalf("want one login, got %d", len(tokens))
	}
	return tokens
}

func TestSupportFileHasNoSecrets(t *testing.T) {
	testtier.Long(t)
	r := newSupportRig(t)
	r.write("qm.ini", markedINI)
	r.write("start.mqsc", "DEFINE QLOCAL(X) MARKscript\n")
	r.run("MARKpassword1234\n", "qmgrd", "user", "add", "QM1", "alice")
	if _, err := qmgrd(r.data, nil, "start", "QM1", "--detach", "--mqsc", r.path("start.mqsc")); err == nil {
		t.Fatal("the script was accepted")
	}
	https := testnet.FreeAddr(t)
	r.run("", "qmgrd", "start", "QM1", "--detach", "--log-level", "debug", "--http", https)
	tokens := r.logIn(https)
	r.run(markedDefinitions, "runmqsc", "QM1")
	r.run("<m><traced>one\nMARKtraced</traced><logged>a) queue(MARKlogged</logged><thrown>one\nMARKthrown</thrown></m>",
		"qmgrd", "put", "QM1", "IN", "--file")
	for name, markers := range map[string]string{"errors/qmgrd.log": "MARKtraced MARKlogged MARKthrown MARKpattern MARKscript",
		"errors/AMQERR01.LOG": "MARKlogged MARKthrown MARKscript", "errors/flowtrace.log": "MARKtraced", "errors/changes.log": "MARKarg",
		"qm.ini": "MARKcomment MARKremark MARKvariable MARKtoken MARKheader MARKurl"} {
		for marker := range strings.FieldsSeq(markers) {
			testnet.Eventually(t, marker+" in "+name, func() bool { return strings.Contains(r.read(name), marker) })
		}
	}
	exported := r.run("", "qmgrd", "export", "QM1")
	for marker := range strings.FieldsSeq("MARKdescr MARKexit MARKarg MARKUNQUOTED MARKapp MARKenv MARKuserdata MARKselector MARKliteral") {
		if !strings.Contains(exported, marker) {
			t.Fatalf("%s was not defined", marker)
		}
	}
	keys, _ := filepath.Glob(r.path("*/*.key"))
	if len(keys) == 0 {
		t.Fatal("no private key was generated")
	}
	key, _ := os.ReadFile(keys[0])
	secrets := []string{"MARK", "PRIVATE KEY", strings.Split(string(key), "\n")[2]}
	secrets = append(secrets, tokens...)

	check := func(texts ...string) {
		t.Helper()
		files := r.collect()
		for name, text := range files {
			for _, secret := range secrets {
				if at := strings.Index(text, secret); at >= 0 {
					t.Errorf("%s has %q", name, text[max(0, at-200):min(len(text), at+40)])
				}
			}
		}
		r.want(files, texts...)
		r.want(files, "release.txt: qmgrd "+daemon.Version, "qm.ini: MaxChannels=77", "qm.ini: PW=<withheld>",
			"definitions.txt: MAXDEPTH(1234)", "definitions.txt: LDAPPWD(<withheld>)", "definitions.txt: PASSWORD(<withheld>)",
			"definitions.txt: KEYRPWD(<withheld>)", "definitions.txt: SSLCRYP(<withheld>)", "definitions.txt: NTYPE(TRACE)",
			"definitions.txt: 127.0.0.9", "definitions.txt: AUTHREC", "errors/AMQERR01.LOG: flow F started",
			`errors/AMQERR01.LOG: "node":"C"`, `errors/qmgrd.log: "node":"T"`, "errors/changes.log: STARTARG")
	}
	check("contents.txt: Missing or incomplete: nothing", `status.json: "version": "`+daemon.Version, `queues.json: "FAILED"`,
		"findings.json: problem", "goroutines.txt: internal/daemon.Run", "heap.pprof: inuse_space", "cpu.pprof: nanoseconds")

	r.run("", "qmgrd", "stop", "QM1", "-i", "-w")
	for name, older := range map[string]string{"errors/AMQERR01.LOG": "errors/AMQERR02.LOG", "errors/qmgrd.log": "errors/qmgrd.log.1"} {
		if err := os.Rename(r.path(name), r.path(older)); err != nil {
			t.Fatal(err)
		}
	}
	r.write("errors/qmgrd.out", "panic: MARKpanic\n\tMARKline\n\ngoroutine 7 [running]:\nmain.f({0xMARK, 0x1})\n\t/src/main.go:12 +0x1d\n")
	check("contents.txt: cpu.pprof the queue manager is not running", "status.json: Ended",
		"errors/qmgrd.out: panic: <withheld> goroutine 7 [running]: main.f /src/main.go:12")
}

func TestSupportFileOfASuspendedProcess(t *testing.T) {
	testtier.Long(t)
	r := newSupportRig(t)
	r.run("", "qmgrd", "start", "QM1", "--detach")
	pid := statusJSON(t, r.data, "QM1").PID
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	defer syscall.Kill(pid, syscall.SIGKILL)
	r.want(r.collect("--timeout", "2"), "contents.txt: goroutines.txt the queue manager did not answer in time",
		"errors/AMQERR01.LOG: AMQ8003I", "qm.ini: Channels:", "qmstatus.json: Running")
}

// unexported returns a pointer to a field of a structure.
func unexported(structure any, name string) any {
	field := reflect.ValueOf(structure).Elem().FieldByName(name)
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Interface()
}

func TestSupportFileWhileALockIsHeld(t *testing.T) {
	testtier.Long(t)
	r := newSupportRig(t)
	var engine *flow.Engine
	ctx, stop := context.WithCancel(t.Context())
	ready, ended := make(chan struct{}), make(chan error, 1)
	go func() {
		ended <- daemon.Run(ctx, daemon.Options{Name: "QM1", DataDir: r.data, Log: io.Discard, Embedded: true,
			WithFlows: func(e *flow.Engine) { engine = e }, Ready: func() { close(ready) }})
	}()
	select {
	case <-ready:
	case err := <-ended:
		t.Fatal(err)
	}
	defer func() { stop(); <-ended }()
	manager := *unexported(engine, "qm").(**qmgr.Manager)
	catalog := unexported(manager.Catalog(), "mu").(sync.Locker)
	catalog.Lock()
	defer catalog.Unlock()

	r.want(r.collect("--timeout", "3"), "contents.txt: definitions.txt no result within 3s", "contents.txt: findings.json no result",
		"goroutines.txt: qmgr.(*Manager).Definitions", "heap.pprof: inuse_space", "cpu.pprof: nanoseconds", "errors/AMQERR01.LOG: AMQ8003I")
	r.want(r.collect("--timeout", "3"), "contents.txt: definitions.txt an earlier attempt to collect it is still blocked")
}

func TestStatusWarnsOfAnotherRelease(t *testing.T) {
	r := newSupportRig(t)
	r.run("", "qmgrd", "start", "QM1", "--detach")
	running := daemon.Version
	daemon.Version = "99.0.0"
	defer func() { daemon.Version = running }()
	var out, warnings strings.Builder
	code := run(t.Context(), []string{"qmgrd", "status", "QM1", "--data", r.data}, strings.NewReader(""), &out, &warnings)
	if code != 0 || out.String() != "QMNAME(QM1) STATUS(Running)\n" ||
		!strings.Contains(warnings.String(), "release "+running+" is running, but the installed program is 99.0.0") {
		t.Errorf("exit code %d: %s%s", code, &out, &warnings)
	}
}
