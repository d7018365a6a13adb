package contexts

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
)

func TestAddressesBecomeURLs(t *testing.T) {
	for text, want := range map[string]string{
		"https://mq1:9443":                   "https://mq1:9443",
		"HTTPS://mq1":                        "https://mq1",
		" mq1(9443) ":                        "https://mq1:9443",
		"[::1]:9443":                         "https://[::1]:9443",
		"https://mq1:9443/console/#/queues":  "https://mq1:9443",
		"https://mq1:9443/ibmmq/console":     "https://mq1:9443",
		"mq1":                                "the port must be",
		"https://mq1:65536":                  "the port must be",
		"http://mq1:9443":                    "never sent unencrypted",
		"https://mq1:9443/other":             "use https://HOST:PORT",
		"a(1),b(2)":                          "use https://HOST:PORT",
		"https://ops:secret@mq1:9443":        "must not contain a user",
		"http://ops:secret@mq1:9443/?secret": "must not contain a user",
	} {
		got, err := parseURL(text)
		if err == nil && got != want || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret")) {
			t.Errorf("%q gives %q and %v, want %q", text, got, err, want)
		}
	}
}

const sample = `{
  "url": "mq1(9443)",
  "qmgr": "QM1",
  "user": "ops"
}`

func TestFaultsOfAFileAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		"": "the file is empty",
		strings.Replace(sample, `"QM1",`, `"QM1"`, 1):                        "line 4",
		strings.Replace(sample, `"user"`, `"password"`, 1):                   `unknown field "password"`,
		strings.Replace(sample, `"ops"`, `""`, 1):                            "needs --user or --tls-cert",
		strings.Replace(sample, `"ops"`, `"ops:secret"`, 1):                  "must not contain a colon",
		strings.Replace(sample, `"ops"`, `"ops", "fingerprint": "AB:CD"`, 1): "64 hexadecimal digits",
		strings.Replace(sample, `"ops"`, `"ops", "password-file": "-"`, 1):   "needs the name of a file",
		strings.Replace(sample, `"ops"`, `"ops", "tls-key": "key.pem"`, 1):   "--tls-key needs --tls-cert",
		strings.Replace(sample, `"QM1"`, `""`, 1):                            "name is empty",
		sample + sample: "after the closing brace",
	} {
		if _, err := parse([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

// What was read is stored in a form that reads the same.
func FuzzParse(f *testing.F) {
	f.Add(sample)
	f.Add(`{"url":"https://[::1]:1/console","qmgr":"Q","tls-cert":"c","fingerprint":"` + strings.Repeat("a0", 32) + `"}`)
	f.Fuzz(func(t *testing.T, text string) {
		c, err := parse([]byte(text))
		if err != nil {
			return
		}
		stored, err := json.Marshal(c)
		if err != nil {
			t.Fatal(err)
		}
		if again, err := parse(stored); err != nil || !reflect.DeepEqual(again, c) || !strings.HasPrefix(c.URL, "https://") {
			t.Errorf("%q is stored as %s, and read as %+v: %v", text, stored, again, err)
		}
	})
}
