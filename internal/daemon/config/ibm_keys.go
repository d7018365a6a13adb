package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/paths"
)

// ibmKeys has keys of IBM MQ that qmgrd ignores, by stanza in lower case.
type ibmKeys map[string]string

// needlessKeys tune or locate parts of IBM MQ that qmgrd does not have.
var needlessKeys = ibmKeys{
	"channels":         "AdoptNewMCATimeout MaxInitiators MQIBindType PipeLineLength",
	"connection":       "DefaultBindType",
	"exitpath":         "ExitsDefaultPath ExitsDefaultPath64 JavaExitsClassPath",
	"filesystem":       "ValidateAuth",
	"log":              "LogBufferPages LogFilePages LogManagement LogPath LogPrimaryFiles LogSecondaryFiles LogType LogWriteIntegrity",
	"service":          "EntryPoints Name",
	"servicecomponent": "ComponentDataSize Name Service",
	"tcp": "ClntRcvBuffSize ClntSndBuffSize KeepAlive ListenerBacklog RcvBuffSize RcvRcvBuffSize RcvSndBuffSize SndBuffSize " +
		"SvrRcvBuffSize SvrSndBuffSize",
	"tuningparameters": "DefaultPQBufferSize DefaultQBufferSize ImplSyncOpenOutput",
}

// unsupportedKeys ask for behaviour that the user may miss.
var unsupportedKeys = ibmKeys{
	"apiexitcommon":     "Data Function Name Sequence",
	"apiexitlocal":      "Data Function Name Sequence",
	"channels":          "ChlauthIgnoreUserCase ChlauthIssueWarn",
	"qmerrorlog":        "ErrorLogSize ExcludeMessage SuppressInterval SuppressMessage",
	"restrictedmode":    "ApplicationGroup",
	"service":           "SecurityPolicy",
	"ssl":               "AllowOutboundSNI AllowSSLV3 AllowTLSV1 AllowTLSV13 AllowWeakCipherSpec OCSPTimeout OutboundSNI SSLHTTPProxyName",
	"tcp":               "Connect_Timeout Port",
	"tuningparameters":  "ExpiryInterval",
	"xaresourcemanager": "Name SwitchFile ThreadOfControl XACloseString XAOpenString",
}

func (k ibmKeys) has(stanza, key string) bool {
	return slices.Contains(strings.Fields(strings.ToLower(k[strings.ToLower(stanza)])), strings.ToLower(key))
}

// ignoreKey warns of a key that has no effect. The needless ones are only collected, so that they do not hide a mistake.
func (c *Config) ignoreKey(file string, line int, stanza, key string) {
	why := "is unknown"
	switch {
	case needlessKeys.has(stanza, key):
		if name := stanza + "." + key; !slices.Contains(c.needless, name) {
			c.needless = append(c.needless, name)
		}
		return
	case unsupportedKeys.has(stanza, key):
		why = "is not supported"
	}
	c.Warnings = append(c.Warnings, fmt.Sprintf("%s:%d: key %s of stanza %s %s and is ignored", file, line, key, stanza, why))
}

// warnOfNeedlessKeys names them in one warning, grouped by stanza.
func (c *Config) warnOfNeedlessKeys() {
	var stanzas []string
	keys := map[string][]string{}
	for _, name := range c.needless {
		stanza, key, _ := strings.Cut(name, ".")
		if keys[stanza] == nil {
			stanzas = append(stanzas, stanza)
		}
		keys[stanza] = append(keys[stanza], key)
	}
	for i, stanza := range stanzas {
		stanzas[i] = fmt.Sprintf("%s (%s)", stanza, strings.Join(keys[stanza], ", "))
	}
	if c.needless = nil; len(stanzas) > 0 {
		c.Warnings = append(c.Warnings, "these keys of IBM MQ are not needed, and are ignored: "+strings.Join(stanzas, "; "))
	}
}

// CheckLayout warns if the queue manager is in IBM's layout, but the group mqm does not administer it.
func (c *Config) CheckLayout(dataDir string) {
	if c.AdminGroup == "" && paths.InMQMLayout(dataDir) {
		c.Warnings = append(c.Warnings, "members of the group mqm cannot administer this queue manager, and get reason 2035; "+
			"add the stanza AdminSocket with Group=mqm to qm.ini, and restart")
	}
}
