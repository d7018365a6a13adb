package daemon

import (
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/nativeha"
	"github.com/qmgrd/qmgrd/internal/ha/replica"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

func TestEnvironmentOverridesAllowedCipherSpecs(t *testing.T) {
	t.Setenv("AMQ_SSL_ALLOWED_CIPHERS", "tls_aes_256_gcm_sha384, ANY_TLS13")
	var c config.Config
	c.Protections.AllowCipherSpecs("ANY")
	if err := (&Options{}).readEnvironment(&c); err != nil {
		t.Fatal(err)
	}
	if got := c.Enforced().TLS.CipherSpecs; !slices.Equal(got, []string{"TLS_AES_256_GCM_SHA384", "ANY_TLS13"}) {
		t.Error(got)
	}
}

func TestHashedKeyrpwdIsReportedAndNotUsed(t *testing.T) {
	def, err := objdef.New("QMGR", "QM1")
	if err != nil {
		t.Fatal(err)
	}
	def.Set("KEYRPWD", auth.StoreSecret("PASSWORD", "store-password"))
	d := &security{process: &process{}}
	if password := d.newKeys(func() *objdef.Def { return def }).Password(); password != "" {
		t.Errorf("the password is %q", password)
	}
	if warnings := d.newWarnings(nil, def); len(warnings) != 1 || !strings.Contains(warnings[0], "run ALTER QMGR KEYRPWD") {
		t.Error(warnings)
	}
}

func TestCheckReportsAnOpenReplicationPort(t *testing.T) {
	at := func(address string) []replica.Instance { return []replica.Instance{{Name: "a", Address: address}} }
	for _, c := range []struct {
		ha   nativeha.Config
		open bool
	}{
		{nativeha.Config{PlainReplication: true, Instances: at("192.0.2.1:9414")}, true},
		{nativeha.Config{PlainReplication: true, Instances: at("127.0.0.1:9414"), LocalAddress: "0.0.0.0:"}, true},
		{nativeha.Config{PlainReplication: true, Instances: at("127.0.0.1:9414")}, false},
		{nativeha.Config{PlainReplication: true, Instances: at("192.0.2.1:9414"), KeyRepository: "keys"}, false},
	} {
		d := &security{process: &process{}}
		d.cfg.NativeHA = c.ha
		if found := d.settingFindings(nil); (len(found) == 1 && strings.Contains(found[0].Text, "replication")) != c.open {
			t.Errorf("%+v: %v", c.ha, found)
		}
	}
}
