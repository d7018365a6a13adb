package replicated_test

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/nativeha"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
)

const stanzas = `NativeHALocalInstance:
   Name=alpha
NativeHAInstance:
   Name=alpha
   ReplicationAddress=127.0.0.1(1)
NativeHAInstance:
   Name=beta
   ReplicationAddress=127.0.0.1(2)
NativeHAInstance:
   Name=gamma
   ReplicationAddress=127.0.0.1(3)
`

func readConfig(t *testing.T, ini string) (nativeha.Config, error) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "qm.ini"), []byte(ini), 0o600))
	c, err := config.Read(dir)
	return c.NativeHA, err
}

func TestAddressForms(t *testing.T) {
	for text, want := range map[string]string{"a.example(1)": "a.example:1", "a.example (1)": "a.example:1", "a.example": "a.example:9414",
		"a.example:1": "a.example:1", "::1(1)": "[::1]:1", "[::1]:1": "[::1]:1", "::1": "[::1]:9414",
		"": "", "(1)": "", "a(0)": "", "a(65536)": "", "a(1": "", "a()": "", "a(1),b(2)": "", "a b": "", "0.0.0.0(1)": "", "tcp://a:1": ""} {
		c, err := readConfig(t, "NativeHAInstance:\n ReplicationAddress="+text)
		if (err != nil) != (want == "") || err == nil && c.Instances[0].Address != want {
			t.Errorf("%q gave %v, %v; want %q", text, c.Instances, err, want)
		}
	}
}

func TestLocalStanzasMerge(t *testing.T) {
	c, err := readConfig(t, stanzas+"nativehalocalinstance:\n heartbeatinterval=250\n")
	if err != nil || c.Name != "alpha" || c.HeartbeatInterval != 250*time.Millisecond || len(c.Instances) != 3 {
		t.Errorf("%+v, %v", c, err)
	}
}

func TestBadConfigurationStopsTheStart(t *testing.T) {
	t.Parallel()
	dataDir := t.TempDir()
	_, err := qmdir.Create(t.Context(), qmdir.CreateOptions{DataDir: dataDir, Name: "QM1", SegmentSize: 1 << 20, Instance: "alpha"})
	must(t, err)
	local := func(keys string) string { return stanzas + "NativeHALocalInstance:\n" + keys }
	linked := func(keys string) string {
		return local("GroupName=london\nNativeHARecoveryGroup:\nGroupName=rome\n" + keys)
	}
	replace := func(old, new string) string { return strings.Replace(stanzas, old, new, 1) }
	for _, c := range []struct{ ini, want string }{
		{"", "qmgrd standalone"},
		{"NativeHALocalInstance:\n Name=alpha", "there are 0 NativeHAInstance stanzas"},
		{stanzas + "NativeHAInstance:\n Name=delta", "there are 4"},
		{replace("   Name=alpha\n", ""), "Name of this instance"},
		{replace("NativeHAInstance:\n   Name=beta", "Name=beta"), "qm.ini:6: Name: the key is repeated"},
		{replace("   ReplicationAddress=127.0.0.1(2)\n", ""), "stanza 2 needs both"},
		{replace("Name=alpha", "Name=delta"), "delta"},
		{replace("Name=beta", "Name=gamma"), "gamma"},
		{replace("Name=beta", "Name=be ta"), "instance name"},
		{replace("(2)", "(3)"), "same name or replication address"},
		{replace("127.0.0.1(2)", "beta.invalid(2)"), "PlainReplication"},
		{local("LocalAddress=0.0.0.0"), "PlainReplication"},
		{local("PlainReplication=maybe"), "YES or NO"},
		{local("HeartbeatInterval=5s"), "milliseconds"},
		{local("HeartbeatInterval=500\nHeartbeatTimeout=600"), "twice the interval"},
		{local("CipherSpec=ANY_TLS12"), "no KeyRepository"},
		{local("GroupName=london\nGroupRole=Recovery"), "different GroupName"},
		{local("GroupRole=Live\nNativeHARecoveryGroup:\nGroupName=rome\nEnabled=Yes"), "different GroupName"},
		{"NativeHARecoveryGroup:\nGroupName=rome", "Name of this instance"},
		{local("GroupRole=Standby"), "Live or Recovery"},
		{linked(""), "set GroupLocalAddress"},
		{linked("Enabled=Off"), "Yes or No"},
		{linked("SyncReplication=Yes"), "SyncReplication=Yes is not supported"},
		{linked("NativeHARecoveryGroup:\nGroupName=paris"), "only one"},
		{linked("NativeHARecoveryGroup:\nGroupName=paris\nEnabled=No"), "only one"},
		{linked("Enabled=Yes\nNativeHARecoveryGroup:\nEnabled=No\nGroupName=paris"), "only one"},
		{linked("ReplicationAddress=(1)"), "host(port)"},
		{linked("ReplicationAddress=rome.invalid"), "PlainReplication"},
		{linked("LogLimit=much"), "size"},
		{local("AssumeRestored=always"), "YES or NO"},
		{local("CipherSpec=RC4"), "not supported"},
		{local("CipherSpec=TLS_AES_128_GCM_SHA256"), "ANY_TLS13"},
		{local("KeyRepository=missing/key"), "no private key"},
		{local("KeyRepository=" + keyRepository(t, "self") + "\nCertificateLabel=other"), "label other"},
	} {
		must(t, os.WriteFile(filepath.Join(dataDir, "QM1", "qm.ini"), []byte(c.ini), 0o600))
		stops := make(chan daemon.StopRequest, 1)
		stop := sync.OnceFunc(func() { stops <- daemon.StopRequest{} }) // ends a start that wrongly succeeds
		err := daemon.Run(t.Context(), daemon.Options{Name: "QM1", DataDir: dataDir, Log: io.Discard, Embedded: true, Stops: stops,
			Ready: stop, OnReplica: stop})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q, for:\n%s", err, c.want, c.ini)
		}
	}
}

func TestDisableStanzasLeavesTheRest(t *testing.T) {
	text, changed := nativeha.DisableStanzas([]byte("Log:\r\n SegmentSize=4M\r\n" + stanzas + "NativeHARecoveryGroup:\n Enabled=No\n # a comment\nStore: ; here\n MemoryLimit=2M\n"))
	active := slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return strings.HasPrefix(line, "#") })
	if want := "Log:\n SegmentSize=4M\n # a comment\nStore: ; here\n MemoryLimit=2M\n"; !changed || strings.Join(active, "\n") != want {
		t.Errorf("changed %v:\n%s", changed, text)
	}
}

func TestChartVariables(t *testing.T) {
	for name, value := range map[string]string{"HOSTNAME": "qm-1", "MQ_NATIVE_HA": "true", "MQ_NATIVE_HA_TLS": "true", "MQ_NATIVE_HA_CIPHERSPEC": "ANY_TLS13"} {
		t.Setenv(name, value)
	}
	for _, n := range []string{"0", "1", "2"} {
		if err := new(nativeha.Config).ReadEnvironment(); err == nil {
			t.Errorf("%s instances were accepted", n)
		}
		t.Setenv("MQ_NATIVE_HA_INSTANCE_"+n+"_NAME", "qm-"+n)
		t.Setenv("MQ_NATIVE_HA_INSTANCE_"+n+"_REPLICATION_ADDRESS", "replica-"+n+"(9414)")
	}
	var c nativeha.Config
	must(t, c.ReadEnvironment())
	if c.Name != "qm-1" || c.KeyRepository != "/etc/mqm/ha/pki/keys" || c.CertificateLabel != "ha" || c.CipherSpec != "ANY_TLS13" ||
		!slices.Equal(c.Hosts(), []string{"replica-0", "replica-1", "replica-2"}) {
		t.Errorf("%+v", c)
	}
}

func TestRecoveryGroupVariables(t *testing.T) {
	t.Setenv("MQ_NATIVE_HA_GROUP_LOCAL_NAME", "london")
	t.Setenv("MQ_NATIVE_HA_GROUP_LOCAL_ADDRESS", "(4445)")
	t.Setenv("MQ_NATIVE_HA_GROUP_REPLICATION_ADDRESS", "a.invalid(4445), b.invalid")
	for _, c := range []struct{ role, name, enabled, want string }{
		{"", "", "", ""},
		{"Live", "rome", "false", ""},
		{"Recovery", "rome", "false", "london  rome "},
		{"Live", "rome", "", "london :4445 rome a.invalid:4445,b.invalid:9415"},
		{"", "rome", "true", "london :4445 rome a.invalid:4445,b.invalid:9415"},
	} {
		t.Setenv("MQ_NATIVE_HA_GROUP_ROLE", c.role)
		t.Setenv("MQ_NATIVE_HA_GROUP_RECOVERY_NAME", c.name)
		t.Setenv("MQ_NATIVE_HA_GROUP_RECOVERY_ENABLED", c.enabled)
		config, err := readConfig(t, stanzas)
		must(t, err, config.ReadEnvironment())
		got := ""
		if g := config.StoppedStatus().Groups; g != nil {
			got = strings.Join([]string{g.Local.Name, g.Local.Address, g.Remote.Name, g.Remote.Address}, " ")
		}
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
