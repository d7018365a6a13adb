package mqsc

import (
	"regexp"
	"strings"
	"testing"
)

func TestVerifyListsStoredOnlyAttributes(t *testing.T) {
	named := regexp.MustCompile(`AMQ8988W: (?:The )?(\w+) is stored but has no effect: \w`)
	for script, want := range map[string]string{
		"ALTER QMGR CHAD(ENABLED) DEADQ(D) STATCHL(HIGH) ACTVTRC(ON)": "CHAD STATCHL ACTVTRC",
		"ALTER QMGR CHAD(DISABLED) CHADEXIT(' ')":                     "",
		"DEFINE QLOCAL(Q) NOHARDENBO":                                 "HARDENBO",
		"DEFINE QLOCAL(Q) HARDENBO PROPCTL(ALL)":                      "",
		"ALTER CHANNEL(C) CHLTYPE(SDR) PROPCTL(NONE)":                 "PROPCTL",
		"ALTER CHANNEL(C) CHLTYPE(SDR) PASSWORD('hush')":              "PASSWORD",
		"SET CHLAUTH(C) TYPE(ADDRESSMAP) ADDRESS('*') CUSTOM('A(B)')": "CUSTOM",
		"ALT CHL(C) CHLTYPE(CLNTCONN) QMNAME(Q2) DEFRECON(YES)":       "",
		"ALT CHL(C) CHLTYPE(CLNTCONN) AFFINITY(NONE) CLNTWGHT(1)":     "",
		"DEFINE CHANNEL(C) CHLTYPE(MQTT)":                             "",
		"DEFINE COMMINFO(C)":                                          "object",
		"DEFINE COMMINFO(SYSTEM.DEFAULT.COMMINFO.MULTICAST) REPLACE":  "",
		"DISPLAY QMGR CHAD":                                           "",
	} {
		for _, asJSON := range []bool{false, true} {
			var out strings.Builder
			res, err := Run(t.Context(), strings.NewReader(script), &out, nil, RunOptions{Verify: true, JSON: asJSON})
			if err != nil || res.ExitCode() != 0 {
				t.Fatalf("%s: %v, %+v\n%s", script, err, res, &out)
			}
			var got []string
			for _, m := range named.FindAllStringSubmatch(out.String(), -1) {
				got = append(got, m[1])
			}
			if strings.Join(got, " ") != want || !asJSON && strings.Contains(out.String(), "hush") {
				t.Errorf("%s: want warnings for %q, got\n%s", script, want, &out)
			}
		}
	}
}

func TestOnlyOptionsThatAreSetAreReportedAsIgnored(t *testing.T) {
	for text, want := range map[string]int{
		"DISPLAY CHSTATUS(*) SHORT":          1,
		"DISPLAY CHSTATUS(*) NPMSPEED(FAST)": 1,
		"DISPLAY CHSTATUS(*) NPMSPEED":       0,
		"DISPLAY SUB(*) REQONLY":             0,
	} {
		c, err := ParseCommand(text)
		if err != nil {
			t.Fatal(err)
		}
		if got := c.NoEffect(); len(got) != want {
			t.Errorf("%s: got %v, want %d warnings", text, got, want)
		}
	}
}
