package readiness

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestScriptsAreCheckedAgainWhenTheyChange(t *testing.T) {
	name := filepath.Join(t.TempDir(), "config.mqsc")
	var c Checker
	for _, step := range []struct {
		text, want string
		lenient    bool
	}{{"", "no such file", false}, {"DEFINE QLOCAL(A)\r\n", "", false}, {"* remark\nDEFINE QLOCAL(A) PASSWRD('secret')\n", "line 2", false},
		{"DEFINE NONSENSE\n", "", true}} {
		if step.text != "" {
			if err := os.WriteFile(name, []byte(step.text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		got := c.Check(t.Context(), Needs{Scripts: []string{name}, Lenient: step.lenient}).Problem()
		if (got == "") != (step.want == "") || !strings.Contains(got, step.want) || strings.Contains(got, "secret") {
			t.Errorf("%q: %q", step.text, got)
		}
	}
}

func TestWrongEncodingEndsAStartOnlyInAnExplicitScript(t *testing.T) {
	scripts := []string{filepath.Join(t.TempDir(), "config.mqsc")}
	if err := os.WriteFile(scripts[0], []byte("DEFINE QLOCAL(A) DESCR('caf\xe9')\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	automatic := new(Checker).Check(t.Context(), Needs{Scripts: scripts, Automatic: scripts}).Problem()
	explicit := new(Checker).Check(t.Context(), Needs{Scripts: scripts}).Problem()
	if automatic != "" || !strings.Contains(explicit, "line 1") {
		t.Errorf("automatic: %q, explicit: %q", automatic, explicit)
	}
}

func TestWhatTheServingInstanceUsesIsTried(t *testing.T) {
	listeners := []Listener{{"LISTENER", "L", "", "1414"}}
	option := []Port{{"--listen", "[::1]:1414"}}
	for name, c := range map[string]struct {
		needs  Needs
		bound  error
		script string
		want   string
	}{
		"port in use":          {Needs{Ports: option, Serving: &Serving{Host: "b", Held: []string{"1414"}}}, syscall.EADDRINUSE, "", "--listen [::1]:1414: address"},
		"port to be released":  {Needs{Ports: option, Serving: &Serving{Host: "a", Held: []string{"1414"}}}, syscall.EADDRINUSE, "", ""},
		"holder unknown":       {Needs{Ports: option}, syscall.EADDRINUSE, "", ""},
		"port denied":          {Needs{Ports: option}, syscall.EACCES, "", "denied"},
		"listener":             {Needs{Serving: &Serving{Host: "a", Listeners: listeners}}, syscall.EADDRINUSE, "", "listener L :1414"},
		"listener not started": {Needs{Serving: &Serving{Listeners: listeners}, NoAutoStart: true}, syscall.EADDRINUSE, "", ""},
		"floating address":     {Needs{Serving: &Serving{Listeners: listeners}}, syscall.EADDRNOTAVAIL, "", ""},
		"listener moved":       {Needs{Serving: &Serving{Listeners: listeners}}, syscall.EADDRINUSE, "alter listener(l) trptype(tcp) port(1415)", "L :1415"},
		"keys":                 {Needs{Serving: &Serving{Keys: Keys{Place: "/east"}}}, nil, "", "no keys"},
		"keys moved":           {Needs{Serving: &Serving{Keys: Keys{Place: "/east"}}}, nil, "ALTER QMGR SSLKEYR('/west')", ""},
		"service":              {Needs{Serving: &Serving{Services: []Named{{"S", filepath.Join(t.TempDir(), "none")}}}}, nil, "", "service S"},
		"full disk":            {Needs{Serving: &Serving{}, DiskFull: true}, nil, "", "disk is full"},
		"two full disks":       {Needs{Serving: &Serving{DiskFull: true}, DiskFull: true}, nil, "", ""},
	} {
		c.needs.Scripts = []string{filepath.Join(t.TempDir(), "config.mqsc")}
		if err := os.WriteFile(c.needs.Scripts[0], []byte(c.script), 0o600); err != nil {
			t.Fatal(err)
		}
		checker := Checker{Host: "a", TryPort: func(string) error { return c.bound }, TryKeys: func(k Keys) error {
			if k.Place == "/east" {
				return errors.New("no keys")
			}
			return nil
		}}
		for range 2 { // the second time, from what it remembers
			if got := checker.Check(t.Context(), c.needs).Problem(); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
				t.Errorf("%s: %q", name, got)
			}
		}
	}
}

func TestServingIsShortenedToFitAReport(t *testing.T) {
	short := Serving{Listeners: make([]Listener, 5000), Services: make([]Named, 1)}.Shortened()
	if text, _ := json.Marshal(short); len(text) > maxServingLen || len(short.Listeners) < 50 || len(short.Services) != 1 {
		t.Errorf("%d bytes: %.200s", len(text), text)
	}
}

func TestScriptsAreCheckedWithTheVariablesOfTheStart(t *testing.T) {
	scripts := []string{filepath.Join(t.TempDir(), "config.mqsc")}
	if err := os.WriteFile(scripts[0], []byte("DEFINE QLOCAL(A) MAXDEPTH(+DEPTH+)\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	with := new(Checker).Check(t.Context(), Needs{Scripts: scripts, Values: map[string]string{"DEPTH": "7"}}).Problem()
	without := new(Checker).Check(t.Context(), Needs{Scripts: scripts}).Problem()
	if with != "" || !strings.Contains(without, "line 1") {
		t.Errorf("with the value: %q, without it: %q", with, without)
	}
}
