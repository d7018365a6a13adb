package daemon

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/audit"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/nativeha"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/daemon/upgradecheck"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/catalog"
	"github.com/qmgrd/qmgrd/internal/store"
)

// UpgradeWarnings says what this release will refuse in the configuration of a stopped queue manager. It has nothing to say once this
// release has run that and stopped it.
func UpgradeWarnings(dataDir, qm string) ([]string, error) {
	dir := paths.Dir(dataDir, qm)
	if !qmdir.AwaitsUpgrade(dir) || qmdir.NeverJoined(dataDir, qm) {
		return nil, nil
	}
	cfg, err := config.Read(dir)
	if err != nil {
		return nil, err
	}
	s := &security{process: &process{opt: Options{Name: qm}, dir: dir, cfg: cfg, clk: clock.Real(), log: new(zerolog.Nop())}}
	in := upgradecheck.Input{Config: &cfg}
	var users []byte
	err = s.readStore(func(st store.Store) (err error) {
		in.Definitions, err = catalog.Read(st, dir, upgradecheck.Classes...)
		if err == nil {
			users, err = usersInEffect(dir, st)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	in.Users, err = auth.ParseUsers(users)
	if err != nil {
		return nil, err
	}
	in.Account = s.localAccounts(in.Users)
	qmgr := audit.Input{Definitions: in.Definitions}.QueueManager()
	if qmgr == nil {
		return nil, fmt.Errorf("the store of %s has no queue manager definition", qm)
	}
	keys := s.newKeys(func() *objdef.Def { return qmgr })
	_ = keys.Load(strings.TrimSpace(qmgr.Get("SSLKEYR")), "") // keys that cannot be read let nobody log in before the upgrade either
	in.HasKeys, in.KeySubstitution = keys.Trusts(), keys.Substitution()

	scripts, err := failingRestrictions(dir, qm, in.Definitions)
	return slices.Concat(upgradecheck.Warnings(in), scripts, newlyEffectiveGroups(users)), err
}

// usersInEffect returns the text of the users file, which a replicated queue manager has in its store.
func usersInEffect(dir string, st store.Store) ([]byte, error) {
	replicated, err := nativeha.IsReplicated(dir)
	if err != nil {
		return nil, err
	}
	if replicated {
		return nativeha.StoredUsers(st)
	}
	text, err := readIfRegular(qmdir.UsersFile(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return text, err
}

// failingRestrictions names the commands of the automatic scripts that failed at the last start, and would now stop it.
func failingRestrictions(dir, qm string, defs []*objdef.Def) (warnings []string, err error) {
	failed, err := failedAtLastStart(dir)
	if err != nil {
		return nil, err
	}
	defined := map[objdef.Class]map[string]bool{objdef.ClassChannel: {}, objdef.ClassAuthinfo: {}}
	for _, d := range defs {
		if names := defined[objdef.ClassOf(d.Kind)]; names != nil {
			names[d.Name] = true
		}
	}
	exists := func(class objdef.Class, name string) bool { return defined[class] == nil || defined[class][name] }
	for _, script := range failed.scripts {
		text, readErr := readIfRegular(script)
		if readErr != nil {
			warnings = append(warnings, fmt.Sprintf("a command of start-up script %q failed at the last start, and now stops the start "+
				"if it restricts access. The script was not checked: %v", script, readErr))
			continue
		}
		err = errors.Join(err, checkCommands(bytes.NewReader(text), func(src *mqsc.Source) error {
			line, _ := src.Place(0)
			if reason, ok := failed.reasons[fmt.Sprint(script, ":", line)]; ok && restrictsAccess(src, qm, exists) {
				warnings = append(warnings, fmt.Sprintf("start-up script %q: the command on line %d restricts access, and now stops "+
					"the start if it fails again. Correct it. It failed at the last start with %q", script, line, reason))
			}
			return nil
		}))
	}
	return warnings, err
}

type failedCommands struct {
	scripts []string
	reasons map[string]string // by FILE:LINE
}

var loggedFailure = regexp.MustCompile(`(?m)^AMQ8940E: ((.+?):\d+) ?: (.*)`)

// failedAtLastStart reads the error log between the last two entries that say that the queue manager is ready.
func failedAtLastStart(dir string) (failedCommands, error) {
	const ready = "\nAMQ5051I: "
	failed := failedCommands{reasons: map[string]string{}}
	var log []byte
	for _, name := range []string{"AMQERR03.LOG", "AMQERR02.LOG", "AMQERR01.LOG"} { // a long run has moved its start to an older file
		part, err := os.ReadFile(filepath.Join(dir, qmdir.ErrorsDir, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return failed, err
		}
		log = append(log, part...)
	}
	beforeLast, _, _ := bytes.CutLast(log, []byte(ready))
	seen := map[string]bool{}
	for _, m := range loggedFailure.FindAllSubmatch(log[max(0, bytes.LastIndex(beforeLast, []byte(ready))):], -1) {
		failed.reasons[string(m[1])] = string(m[3])
		if script := string(m[2]); !seen[script] {
			seen[script] = true
			failed.scripts = append(failed.scripts, script)
		}
	}
	return failed, nil
}

// newlyEffectiveGroups names the lines of the users file with a blank or a comment in their groups, which used to be part of a name.
func newlyEffectiveGroups(text []byte) (warnings []string) {
	for line := range strings.Lines(textfile.DecodeLegacy(text)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) == 3 && !strings.HasPrefix(fields[0], "#") && strings.ContainsFunc(fields[2], textfile.IsSpace) {
			warnings = append(warnings, fmt.Sprintf("user %q is now in every group of %q, also those beside a blank or a comment. "+
				"If that is not intended, correct the users file", fields[0], fields[2]))
		}
	}
	return warnings
}
