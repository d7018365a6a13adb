package systemd

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
}

// fakeHost replaces systemd's directories, and systemctl with a script.
func fakeHost(t *testing.T, systemctl string) (config string) {
	config, bin := t.TempDir(), t.TempDir()
	dirs, booted := configDirs, bootedDir
	t.Cleanup(func() { configDirs, bootedDir = dirs, booted })
	configDirs, bootedDir = []string{config}, config
	write(t, filepath.Join(bin, "systemctl"), "#!/bin/sh\n"+systemctl+"\n")
	t.Setenv("PATH", bin)
	return config
}

func TestFind(t *testing.T) {
	data, other := filepath.Join(t.TempDir(), "my data"), t.TempDir()
	for name, c := range map[string]struct {
		record, load, command, environment string
		enabled, want                      bool
	}{
		"recorded":               {record: "qmgrd@QM1.service", command: "/usr/bin/qmgrd start QM1 --create --data " + data, want: true},
		"enabled":                {enabled: true, command: "/usr/bin/qmgrd start --data=" + data + " QM1", want: true},
		"data in the variable":   {record: "mq.service", command: "qmgrd start QM1", environment: `"QMGRD_DATA=` + data + `" A=b`, want: true},
		"neither":                {command: "/usr/bin/qmgrd start QM1 --data " + data},
		"masked":                 {record: "qmgrd@QM1.service", load: "masked", command: "qmgrd start QM1 --data " + data},
		"a copy of the data":     {record: "qmgrd@QM1.service", enabled: true, command: "qmgrd start QM1 --data " + other},
		"the default directory":  {enabled: true, command: "qmgrd start QM1"},
		"another queue manager":  {record: "qmgrd@QM2.service", command: "qmgrd start QM2 --data " + data},
		"another program":        {record: "debug-shell.service", command: "/bin/sh start QM1 --data " + data},
		"a unit that has strmqm": {enabled: true, command: "/usr/bin/strmqm QM1", environment: "QMGRD_DATA=" + data},
		"a flag as the record":   {record: "-Hhost.service", command: "qmgrd start QM1 --data " + data},
	} {
		t.Run(name, func(t *testing.T) {
			if c.load == "" {
				c.load = "loaded"
			}
			config := fakeHost(t, "echo 'LoadState="+c.load+"\nEnvironment="+c.environment+"\nExecStart={ path=x ; argv[]="+c.command+" ; pid=0 }'")
			write(t, filepath.Join(data, "QM1", RecordName), c.record+"\n")
			if c.enabled {
				write(t, filepath.Join(config, "multi-user.target.wants", "qmgrd@QM1.service"), "")
			}
			if u, err := Find(t.Context(), data, "QM1"); err != nil || (u != nil) != c.want {
				t.Errorf("%+v, %v", u, err)
			}
		})
	}
}

func TestFindWhenSystemctlFails(t *testing.T) {
	data := t.TempDir()
	fakeHost(t, "echo Failed to connect to bus >&2; exit 1")
	write(t, filepath.Join(data, "QM1", RecordName), "qmgrd@QM1.service\n")
	if _, err := Find(t.Context(), data, "QM1"); err == nil || !strings.Contains(err.Error(), "Failed to connect to bus") {
		t.Errorf("under systemd: %v", err)
	}
	bootedDir = filepath.Join(data, "missing")
	if u, err := Find(t.Context(), data, "QM1"); u != nil || err != nil {
		t.Errorf("without systemd: %v, %v", u, err)
	}
}

func TestInstanceName(t *testing.T) {
	for qm, want := range map[string]string{"QM_1.A": "systemctl start qmgrd@QM_1.A", "QM/2": "systemctl start qmgrd@QM-2",
		".A%": `systemctl start 'qmgrd@\x2eA\x25'`} {
		u := Unit{Name: InstanceName(qm)}
		if got := u.Command("systemctl start"); got != want || !unitName().MatchString(u.Name) {
			t.Errorf("%s: %s", qm, got)
		}
	}
}

var journalLines = map[string]string{
	`{"level":"error","qmgr":"Q","message":"a \"b\""}`:          `<3>{"message":"a \"b\"","level":"error","qmgr":"Q"}`,
	`{"level":"warn","error":",\"message\":\"x","message":"y"}`: `<4>{"message":"y","level":"warn","error":",\"message\":\"x"}`,
	`{"level":"debug"}`:                `<7>{"level":"debug"}`,
	`{"message":"no level"}`:           `<6>{"message":"no level"}`,
	"qmgrd: two\n<0>lines":             `<3>{"message":"qmgrd: two\n\u003c0\u003elines","level":"error"}`,
	"warning: listener L cannot bind.": `<4>{"message":"warning: listener L cannot bind.","level":"warn"}`,
}

func TestJournal(t *testing.T) {
	for entry, want := range journalLines {
		var out bytes.Buffer
		if _, err := (Journal{&out}).Write([]byte(entry + "\n")); err != nil || out.String() != want+"\n" {
			t.Errorf("%s became %s, %v", entry, &out, err)
		}
	}
}

func FuzzJournal(f *testing.F) {
	for entry := range journalLines {
		f.Add([]byte(entry))
	}
	f.Fuzz(func(t *testing.T, entry []byte) {
		var out bytes.Buffer
		if _, err := (Journal{&out}).Write(entry); err != nil || !json.Valid(out.Bytes()[len("<3>"):]) {
			t.Errorf("%q became %q, %v", entry, &out, err)
		}
	})
}
