package replicated_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/store/backup"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func addUser(n *testnet.Node, name string) error {
	return qmdir.EditUsers(n.DataDir, n.Name, func(u *auth.Users) error { return u.Set(name, "a long password", nil) })
}

func userNames(n *testnet.Node) (names []string, err error) {
	users, err := qmdir.ListUsers(n.DataDir, n.Name)
	for _, u := range users {
		names = append(names, u.Name)
	}
	return names, err
}

func (r *rig) wantUsers(want ...string) {
	r.t.Helper()
	var names []string
	r.Retry("list users", func(n *testnet.Node) (err error) { names, err = userNames(n); return err })
	if !slices.Equal(names, want) {
		r.t.Fatalf("the users are %q, want %q", names, want)
	}
}

func TestConversionKeepsIdentityMessagesAndUsers(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	original := testnet.Start(t, "QM1", testnet.Options{Process: true})
	original.MQSC("DEFINE QLOCAL(Q)")
	original.Put("Q", "old")
	qmid := original.Attr("DISPLAY QMGR QMID", "QMID")
	must(t, addUser(original, "kept"), addUser(original, "revoked"))
	original.Stop()

	r := startRig(t, testnet.NewReplicated(t, "QM1", longLease, original))
	r.wantUsers("kept", "revoked")
	r.Retry("revoke a user", func(n *testnet.Node) error {
		return qmdir.EditUsers(n.DataDir, n.Name, func(u *auth.Users) error { u.Delete("revoked"); return nil })
	})
	if !slices.ContainsFunc(r.Instances, func(n *testnet.Node) bool {
		log := n.Changes("revoked")
		return len(log) == 1 && log[0].Action == "delete" && log[0].Origin == "qmgrd user" && log[0].User != ""
	}) {
		t.Error("no instance has recorded the deletion of the user")
	}
	r.put("Q", "new")
	for _, n := range r.Instances { // the original's password file is still there
		r.AwaitInSync()
		n.Stop()
		r.wantUsers("kept")
		n.Launch()
	}
	r.AwaitInSync()
	original.Stop()
	original.Recreate()
	original.Launch()
	r.AwaitInSync()

	original.Stop() // a directory with only its settings is rebuilt too
	entries, err := os.ReadDir(original.Dir())
	must(t, err)
	for _, entry := range entries {
		if entry.Name() != "qm.ini" {
			must(t, os.RemoveAll(filepath.Join(original.Dir(), entry.Name())))
		}
	}
	original.Launch()
	r.AwaitInSync()

	r.WaitFor("DISPLAY QMGR QMID", "QMID("+qmid+")")
	r.want("Q", "old", "new")
	r.MQSC("DEFINE AUTHINFO(PW) AUTHTYPE(IDPWOS) CHCKCLNT(REQUIRED) ADOPTCTX(NO) FAILDLAY(0) REPLACE\nALTER QMGR CONNAUTH(PW)\nREFRESH SECURITY")
	for user, want := range map[string]error{"kept": nil, "revoked": mq.NotAuthorized} {
		r.Retry("connect as "+user, func(n *testnet.Node) error {
			c, err := mq.Connect(r.ctx, mq.Options{Addr: n.Addr, Channel: testnet.ClientChannel, User: user, Password: "a long password"})
			if err == nil {
				c.Close()
			}
			if !errors.Is(err, want) {
				return fmt.Errorf("got %v, want %v", err, want)
			}
			return nil
		})
	}
}

func request(n *testnet.Node, method, path string) ([]byte, error) {
	req, err := http.NewRequest(method, "http://qmgrd"+path, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("ibm-mq-rest-csrf-token", "test")
	resp, err := n.HTTP().Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", resp.Status, body)
	}
	return body, err
}

// wantNewGroup requires an ordinary queue manager in a data directory, and converts it.
func wantNewGroup(t *testing.T, dataDir string) {
	t.Helper()
	config, err := config.Read(filepath.Join(dataDir, "QM1"))
	if must(t, err); config.NativeHA.Enabled() || config.SegmentSize == 0 {
		t.Fatalf("qm.ini has %+v", config)
	}
	n := testnet.Start(t, "QM1", testnet.Options{Process: true, DataDir: dataDir})
	if users, err := userNames(n); !slices.Equal(users, []string{"kept"}) || n.Depth("Q") != 1 {
		t.Fatalf("users %q, %v, depth %d", users, err, n.Depth("Q"))
	}
	n.Stop()
	r := startRig(t, testnet.NewReplicated(t, "QM1", longLease, n))
	r.want("Q", "saved")
	r.wantUsers("kept")
}

func TestBackupAndSurvivorEachFoundANewGroup(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	r := startRig(t, testnet.NewReplicated(t, "QM1", longLease, nil))
	r.Retry("add a user", func(n *testnet.Node) error { return addUser(n, "kept") })
	var archive []byte
	r.put("Q", "saved")
	var survivor *testnet.Node
	r.Retry("back up", func(n *testnet.Node) (err error) {
		survivor = n // it was active after the put, so it has it
		archive, err = request(n, http.MethodPost, "/qmgrd/backup")
		return err
	})
	if err := standalone(t, survivor.DataDir); err == nil {
		t.Fatal("a running instance was made standalone")
	}
	for _, n := range r.Instances {
		n.Kill()
	}

	t.Run("backup", func(t *testing.T) {
		reader, err := backup.NewReader(bytes.NewReader(archive))
		dataDir := t.TempDir()
		must(t, err)
		must(t, qmdir.Restore(dataDir, reader, qmdir.RestoreOptions{}))
		wantNewGroup(t, dataDir)
	})
	t.Run("damaged directory", func(t *testing.T) {
		aside, rescue := t.TempDir(), filepath.Join(t.TempDir(), "QM1")
		must(t, os.RemoveAll(filepath.Join(survivor.Dir(), paths.SocketName)), os.CopyFS(aside, os.DirFS(survivor.Dir())))
		must(t, store.SetAside(vfs.OS(), aside), os.Rename(filepath.Join(aside, store.DamagedDir), rescue))
		must(t, os.Rename(filepath.Join(aside, "qm.ini"), filepath.Join(rescue, "qm.ini")), standalone(t, filepath.Dir(rescue)))
		if n := testnet.Start(t, "QM1", testnet.Options{Process: true, DataDir: filepath.Dir(rescue)}); n.Get("Q") == nil {
			t.Fatal("the message is missing")
		}
	})
	t.Run("survivor", func(t *testing.T) {
		if problems, err := qmdir.Check(survivor.DataDir, "QM1"); err != nil || len(problems) > 0 {
			t.Fatal(problems, err)
		}
		must(t, standalone(t, survivor.DataDir))
		wantNewGroup(t, survivor.DataDir)
	})
}

// keyRepository holds one of tlsconfig's test certificates.
func keyRepository(t *testing.T, name string) string {
	dir := t.TempDir()
	for to, from := range map[string]string{"ha.crt": name + ".pem", "ha.key": name + ".key"} {
		data, err := os.ReadFile(filepath.Join("../../../auth/tlsconfig/testdata", from))
		must(t, err, os.WriteFile(filepath.Join(dir, to), data, 0o600))
	}
	return dir
}

func (r *rig) inquire(parameters ...mqi.CFParam) (replies []mqi.CFMsg) {
	r.t.Helper()
	inquiry := mqi.CFMsg{Type: mqi.MQCFT_COMMAND, Version: 1, Command: mqi.MQCMD_INQUIRE_Q_MGR_STATUS, MsgSeqNumber: 1, Control: mqi.MQCFC_LAST,
		Params: parameters}
	body, err := inquiry.Append(nil, mqi.Coding{Encoding: mqi.MQENC_REVERSED, CCSID: 1208})
	must(r.t, err)
	r.connected("PCF", func(c *mq.Conn) error {
		replies = nil
		q, err := c.Open(r.ctx, "SYSTEM.DEFAULT.MODEL.QUEUE", mq.InputShared)
		if err != nil {
			return err
		}
		m := mq.NewMessage(body)
		m.Type, m.Format, m.ReplyTo = mq.Request, "MQADMIN", q.Name()
		if err := c.Put1(r.ctx, "SYSTEM.ADMIN.COMMAND.QUEUE", m, mq.PutOptions{}); err != nil {
			return err
		}
		for {
			m, err := q.Get(r.ctx, mq.GetOptions{Wait: testnet.Timeout})
			if err != nil {
				return err
			}
			reply, _, err := mqi.ParseCF(m.Body, mqi.Coding{Encoding: m.Encoding, CCSID: m.CCSID})
			if replies = append(replies, reply); err != nil || reply.Control == mqi.MQCFC_LAST {
				return err
			}
		}
	})
	return replies
}

func TestDifferentCertificatesAreReported(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	qm := testnet.NewReplicated(t, "QM1", longLease, nil)
	for i, name := range []string{"one", "two", "self"} {
		must(t, os.Rename(keyRepository(t, name), filepath.Join(qm.Instances[i].Dir(), "own-keys")))
	}
	r := startRig(t, qm)
	r.MQSC("ALTER QMGR SSLKEYR('own-keys')\nREFRESH SECURITY TYPE(SSL)")
	r.put("Q", "durable after the record of the certificate")
	r.switchOver()
	testnet.Eventually(t, "the warning", func() bool {
		return slices.ContainsFunc(r.Instances, func(n *testnet.Node) bool { return strings.Contains(n.Log(), "certificate differs") })
	})
}

func TestStatusOverMQSCPCFAndMetrics(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	r := startRig(t, testnet.NewReplicated(t, "QM1", " KeyRepository="+keyRepository(t, "self")+"\n CertificateLabel=ha\n CipherSpec=ANY_TLS13", nil))
	r.WaitFor("DISPLAY QMSTATUS ALL", "QUORUM(3/3)", "LOGTYPE(REPLICATED)")
	r.WaitFor("DISPLAY QMSTATUS TYPE(NATIVEHA)", "INSTANCE(alpha)", "INSTANCE(beta)", "INSTANCE(gamma)", "TYPE(NATIVEHA)", "ROLE(ACTIVE)",
		"ROLE(REPLICA)", "REPLADDR(127.0.0.1(", "HASTATUS(NORMAL)", "HAINITDA(2", "HAINITL(<0:0:0:", "BACKLOG(0)", "CONNACTV(YES)", "INSYNC(YES)")
	testnet.Eventually(t, "the roles and the quorum in PCF", func() bool {
		var roles []int32
		for _, reply := range r.inquire(mqi.CFInt(mqi.MQIACF_Q_MGR_STATUS_INFO_TYPE, mqi.MQIACF_Q_MGR_STATUS_INFO_NHA)) {
			if role := reply.Find(mqi.MQIACF_NHA_INSTANCE_ROLE); role != nil && reply.Find(mqi.MQCACF_NHA_INSTANCE_NAME) != nil {
				roles = append(roles, int32(role.Ints[0]))
			}
		}
		slices.Sort(roles)
		inSync := r.inquire()[0].Find(mqi.MQIACF_NHA_IN_SYNC_INSTANCES)
		return slices.Equal(roles, []int32{mqi.MQNHAROLE_ACTIVE, mqi.MQNHAROLE_REPLICA, mqi.MQNHAROLE_REPLICA}) && inSync != nil && inSync.Ints[0] == 3
	})

	rules, err := os.ReadFile("../../../../packaging/monitoring/alerts.yml")
	must(t, err)
	for i, n := range r.Instances {
		var metrics []byte
		testnet.Eventually(t, "the metrics of "+testnet.InstanceNames[i], func() bool {
			metrics, _ = request(n, http.MethodGet, "/metrics")
			return bytes.Contains(metrics, fmt.Appendf(nil, `qmgrd_nativeha_in_sync_instances{ha_instance="%s",qmgr="QM1"} 3`, testnet.InstanceNames[i]))
		})
		for _, name := range regexp.MustCompile(`qmgrd_nativeha_\w+`).FindAllString(string(rules), -1) {
			if !strings.Contains(string(metrics), name+"{") {
				t.Errorf("alerts.yml uses %s, which does not exist", name)
			}
		}
	}

	r.MQSC("DEFINE CHANNEL(C.QM1) CHLTYPE(CLUSRCVR) CLUSTER(C) CONNAME('(1515)') REPLACE")
	r.WaitFor("DISPLAY CLUSQMGR(QM1) CONNAME", "CONNAME(127.0.0.1(1515))") // the instances' hosts, not this machine's name

	r.AwaitInSync().Kill()
	r.WaitFor("DISPLAY QMSTATUS TYPE(NATIVEHA) WHERE(INSYNC EQ NO)", "HASTATUS(DISCONNECTED)", "CONNACTV(NO)")
}
