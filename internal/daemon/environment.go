package daemon

import (
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/devaccess"
	"github.com/qmgrd/qmgrd/internal/daemon/nativeha"
)

// ignoredVariables are the variables of IBM's container image that have no effect, or the beginnings of their names.
var ignoredVariables = strings.Fields(`MQ_CONNAUTH_USE_HTP MQ_CMDLEVEL MQ_GENERATE_CERTIFICATE_HOSTNAME MQ_LOGGING_
	MQ_NATIVE_HA_ MQ_QMGR_LOG_FILE_PAGES MQ_QMGR_PRIMARY_LOGFILES MQ_QMGR_SECONDARY_LOGFILES MQ_EPHEMERAL_PREFIX MQ_TLS_ MQ_OIDC_
	MQ_WEB_ MQ_CONSOLE_ MQ_DISABLE_WEB_CONSOLE MQ_ENABLE_EMBEDDED_WEB_SERVER_LOG MQ_ENABLE_TRACE_ MQ_ENABLE_CLEAN_TMP_ON_START
	MQ_ENABLE_CERT_VALIDATION MQ_BETA_ MQ_USER_NAME MQSNOAUT LOG_FORMAT AMQ_ADDITIONAL_JSON_LOG AMQ_EXTRA_QM_STANZAS`)

// readEnvironment adds the variables of IBM MQ and its container image to the configuration.
func (o *Options) readEnvironment(c *config.Config) error {
	if list := os.Getenv("AMQ_SSL_ALLOWED_CIPHERS"); list != "" {
		c.Protections.AllowCipherSpecs(list)
	}
	if !o.inContainer() {
		return nil
	}
	if err := c.NativeHA.ReadEnvironment(); err != nil {
		return err
	}
	if value := os.Getenv("MQ_GRACE_PERIOD"); value != "" {
		seconds, err := strconv.ParseUint(value, 10, 31)
		if c.GracePeriod = time.Duration(seconds) * time.Second; err != nil {
			c.GracePeriod, c.Warnings = 0, append(c.Warnings, "MQ_GRACE_PERIOD="+value+" is ignored: use a number of seconds")
		}
	}
	if paths.MultiInstance() && o.DataDir == paths.ImageDir {
		c.Warnings = append(c.Warnings, "MQ_MULTI_INSTANCE is set, but the queue manager is in "+paths.ImageDir+
			": unless that volume is shared, stop the queue manager and move its directory to "+paths.SharedImageDir)
	}
	c.Protections.TLS.FIPS = o.containerEnables("MQ_ENABLE_FIPS")
	if os.Getenv("MQ_TLS_KEYSTORE") != "" {
		c.Protections.TLS.RequiredBy = "MQ_TLS_KEYSTORE"
	}
	for _, entry := range os.Environ() {
		if name, value, _ := strings.Cut(entry, "="); value != "" && o.ignoresVariable(name) {
			c.Warnings = append(c.Warnings, "the value of environment variable "+name+" is ignored")
		}
	}
	return nil
}

func (o *Options) ignoresVariable(name string) bool {
	for _, prefix := range ignoredVariables {
		if strings.HasPrefix(name, prefix) {
			return !nativeha.ReadsVariable(name)
		}
	}
	for _, u := range devUsers {
		if strings.HasPrefix(name, u.env) {
			return !o.Dev || !devObjects()
		}
	}
	return name == devaccess.Variable && !o.hasDevObjects()
}
