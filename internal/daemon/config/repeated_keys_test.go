package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestARepeatedKeyWarns(t *testing.T) {
	const origins = "MQTT:\n WebSocketOrigins=https://a.example\n"
	for text, want := range map[string]string{
		origins + " websocketorigins=https://b.example\n":              ":3: key websocketorigins of stanza MQTT has another value on line 2",
		origins + "Log:\nmqtt:\n WebSocketOrigins=https://b.example\n": ":5: key WebSocketOrigins of stanza mqtt has another value on line 2",
		"Channels:\n MaxChannels=5\nJWKS:\nChannels:\n MaxChannels=6":  ":5: key MaxChannels",
		"SSL:\n AllowedCipherSpecs=ANY\n AllowedCipherSpecs=ALL\n":     ":3: key AllowedCipherSpecs",
		"Variables:\n HOST=a\n Host=b\n":                               ":3: key Host",
		"JWKS:\n Audience=a\n Audience=b\n":                            ":3: key Audience",

		origins + origins:                                             "",
		"JWKS:\n Audience=a\nJWKS:\n Audience=b\n":                    "",
		"NativeHAInstance:\n Name=a\nNativeHAInstance:\n Name=b\n":    "",
		"NativeHALocalInstance:\n Name=a\nNativeHAInstance:\n Name=b": "",
		"ApiExitLocal:\n Module=a\nApiExitLocal:\n Module=b\n":        "",
	} {
		c, err := readIniText(t, text)
		got := strings.Join(c.Warnings, "\n")
		if err != nil || len(c.Warnings) > 1 || !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%q: %q, %v", text, c.Warnings, err)
		}
	}
}

func TestAnotherFileOverridesWithoutWarning(t *testing.T) {
	dir := t.TempDir()
	for name, host := range map[string]string{FileName: "a", "more.ini": "b"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("MQTT:\n WebSocketOrigins=https://"+host), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c, err := Read(dir, filepath.Join(dir, "more.ini"))
	if err != nil || len(c.Warnings) > 0 || fmt.Sprint(c.WebSocketOrigins) != "[https://b]" {
		t.Errorf("%v, %q, %v", c.WebSocketOrigins, c.Warnings, err)
	}
}

func TestALaterValueRequiresOCSPAgain(t *testing.T) {
	for text, want := range map[string]bool{
		"OCSPAuthentication=OPTIONAL\n OCSPAuthentication=REQUIRED": true,
		"OCSPCheckExtensions=NO\n OCSPCheckExtensions=YES":          true,
		"OCSPCheckExtensions=NO\n OCSPAuthentication=REQUIRED":      false,
		"OCSPAuthentication=WARN\n OCSPCheckExtensions=YES":         false,
	} {
		if c, err := readIniText(t, "SSL:\n "+text); err != nil || c.Protections.TLS.CRLForOCSP != want {
			t.Errorf("%q: %t, %v", text, c.Protections.TLS.CRLForOCSP, err)
		}
	}
}
