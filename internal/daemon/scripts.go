package daemon

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/load"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

// ErrScript: a command of a start-up script failed, and the start was strict.
var ErrScript = errors.New("startup script")

// startup runs the developer set-up and the start-up scripts.
type startup struct {
	*process
	security *security

	dev        *dev // nil without --dev
	deferred   []deferredCommand
	configured atomic.Bool // the scripts have run, including their deferred commands
	early      []earlyListener
	texts      startUpTexts
}

// markConfigured follows the last command of the scripts. From then on NPMCLASS(NORMAL) applies to restored messages too.
func (up *startup) markConfigured() {
	up.configured.Store(true)
	qmgr.ReviewStopSpace(up.qm)
}

// containerConfig returns /etc/mqm if this start stands in for IBM's container image and the directory exists.
func (o *Options) containerConfig() []string {
	if _, err := os.Stat(containerScripts); err != nil || !o.inContainer() {
		return nil
	}
	return []string{containerScripts}
}

// automaticScripts returns the files and directories of the automatic configuration.
func (p *process) automaticScripts(cfg *config.Config) []string {
	auto := p.opt.containerConfig()
	if cfg.MQSCConfig != "" {
		auto = slices.Compact(append(auto, filepath.Clean(config.RelativeTo(p.dir, cfg.MQSCConfig))))
	}
	return auto
}

// startUpFile is a script that a start runs.
type startUpFile struct {
	name string
	auto bool // see script.auto
}

// listScripts returns the files of the automatic configuration and then those of --mqsc. A file that both name runs once, where --mqsc
// names it. empty are the directories without a script, and failure is that of the first place that cannot be read.
func (p *process) listScripts(cfg *config.Config) (files []startUpFile, empty []string, failure error) {
	automatic := p.automaticScripts(cfg)
	for i, place := range slices.Concat(automatic, p.opt.Scripts) {
		names, err := load.ScriptsIn(place)
		if err != nil {
			failure = cmp.Or(failure, err)
			continue
		}
		if len(names) == 0 && place != containerScripts {
			empty = append(empty, place)
		}
		auto := i < len(automatic)
		for _, name := range names {
			if !auto {
				files = slices.DeleteFunc(files, func(f startUpFile) bool { return f.auto && sameFile(f.name, name) })
			}
			files = append(files, startUpFile{name, auto})
		}
	}
	return files, empty, failure
}

// runScripts runs the start-up scripts, before connections are accepted.
func (up *startup) runScripts(ctx context.Context) error {
	if up.opt.ResetDefaults {
		return up.resetDefaults(ctx)
	}
	up.early = up.earlyListeners()
	files, empty, err := up.listScripts(&up.cfg)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrScript, err)
	}
	for _, place := range empty {
		up.log.Warn().Str("directory", place).Msg("the start-up script directory has no *.mqsc file")
	}
	texts, err := up.readWithVariables(ctx, files)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrScript, err)
	}
	for _, file := range files {
		s := &script{startup: up, name: file.name, id: auth.System(up.opt.Name), auto: file.auto}
		if err := s.runFile(ctx, texts); err != nil {
			return err
		}
	}
	if err := up.moveListeners(ctx); err != nil {
		return err
	}
	return up.settleListeners(ctx)
}

func sameFile(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}

// runFile runs the script's file, or its text if readWithVariables has read that.
func (s *script) runFile(ctx context.Context, texts map[string][]byte) error {
	held, isHeld := texts[s.name]
	var text io.Reader = bytes.NewReader(held)
	if !isHeld {
		f, err := openUntil(ctx, s.name)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrScript, err)
		}
		defer f.Close()
		text = f
	}
	info, err := os.Stat(s.name)
	s.rereadable = err == nil && info.Mode().IsRegular()
	if s.auto {
		text = s.startup.withRestrictionsReadable(s.name, text)
	}
	report := func(err error) { s.startup.log.Error().Str("file", s.name).Msg(err.Error()) }
	if err := s.run(ctx, load.Expand(s.name, text, s.startup.opt.Variables.ValuesOrNone(), report)); err != nil {
		return err
	}
	s.startup.log.Info().Str("file", s.name).Int("commands", s.n).Int("failed", s.failed).Msg("startup script completed")
	return nil
}

// script is one start-up script in execution.
type script struct {
	startup    *startup
	name       string
	id         auth.Identity
	n, failed  int
	rereadable bool // name is a regular file
	auto       bool // automatic configuration: only a syntax error or a failed restriction stops the start
}

func (s *script) actor() changelog.Actor {
	return changelog.Actor{Origin: "start-up script", Application: s.name}
}

func (s *script) run(ctx context.Context, in io.Reader) error {
	ctx = changelog.WithActor(ctx, s.actor())
	var text bytes.Buffer
	if !s.rereadable {
		in = io.TeeReader(in, &text)
	}
	res, err := mqsc.Run(ctx, in, io.Discard, startupExecutor{executor.For(s.startup.qm).NewScript(s.id), s.startup},
		mqsc.RunOptions{QMgr: s.startup.opt.Name, Each: s, InGroup: executor.For(s.startup.qm).InGroup})
	s.n = res.Commands
	if s.n > 0 {
		s.startup.texts.add(s.name, text.Bytes())
	}
	if err != nil && !errors.Is(err, ErrScript) {
		err = fmt.Errorf("%w %s: %w", ErrScript, s.name, err)
	}
	return err
}

// Command implements mqsc.Watcher: it looks at what a command came to.
func (s *script) Command(src *mqsc.Source, r *attr.Reply, serr *mqsc.SyntaxError) error {
	line, _ := src.Place(0)
	note := func(e *zerolog.Event) {
		e.Str("file", s.name).Int("line", line).Msgf("%s:%d: %s", s.name, line, qmdir.MessagesOf(r))
	}
	switch {
	case s.auto && src.CheckForm() != nil && !s.startup.opt.Lenient && s.startup.lacksRestriction(src, r):
		return s.fault(src, src.CheckForm().Error()+" ("+restrictionFailed+")")
	case s.auto && src.CheckForm() != nil: // up to 0.9.0 it may have run, and an upgrade must not stop the start
		s.failed++
		s.startup.log.Warn().Str(obs.FieldAMQ, "AMQ8940E").Str("file", s.name).Int("line", line).Msgf("%s:%d: %v", s.name, line, src.CheckForm())
	case serr != nil && mqsc.MentionsPassword(src.Text):
		return s.fault(src, fmt.Sprintf("%s: line %d, column %d: syntax error in a command with a password; runmqsc -v shows the details",
			serr.ID, serr.Line, serr.Col))
	case serr != nil:
		return s.fault(src, serr.Error())
	case s.deferForGroup(src, r), !r.Failed():
	case s.startup.skipsPort(r):
		s.startup.log.Warn().Str("file", s.name).Int("line", line).Msgf("%s:%d: skipped, because %v", s.name, line, errConfined)
	case s.auto && !s.startup.opt.Lenient && s.startup.lacksRestriction(src, r):
		return s.fault(src, qmdir.MessagesOf(r)+" ("+restrictionFailed+")")
	case s.auto:
		s.failed++
		note(s.startup.log.Warn().Str(obs.FieldAMQ, "AMQ8940E"))
	case (isThere(r) || alreadyInState(src, r)) && s.startup.toleratesRepeat(src):
		note(s.startup.log.Info())
	default:
		return s.fault(src, qmdir.MessagesOf(r))
	}
	return nil
}

// isThere reports a failure that is none at the second start: the object exists already.
func isThere(r *attr.Reply) bool {
	switch r.RC {
	case mqi.MQRCCF_OBJECT_ALREADY_EXISTS, mqi.MQRCCF_CHANNEL_ALREADY_EXISTS, mqi.MQRCCF_LISTENER_RUNNING,
		mqi.MQRCCF_SERVICE_RUNNING:
		return true
	}
	for _, m := range r.Msgs {
		switch strings.TrimRight(m.ID, "IWEST") {
		case "AMQ8150", "AMQ8226", "AMQ8879":
			return true
		}
	}
	return false
}

// inStateMessages are, by verb, the replies that say the command had nothing to do.
var inStateMessages = map[string][]string{
	"START":  {"AMQ9514E"},
	"STOP":   {"AMQ8731W", "AMQ8736E", "AMQ9533W"},
	"DELETE": {"AMQ8147E", "AMQ8227E", "AMQ8867E"},
	"SET":    {"AMQ8884E"}, // CHLAUTH ACTION(REMOVE)
}

// alreadyInState reports a command whose object is already started, stopped or removed, as it is at a second start.
func alreadyInState(src *mqsc.Source, r *attr.Reply) bool {
	c, serr := mqsc.ParseSource(src)
	return serr == nil && len(r.Msgs) > 0 && slices.Contains(inStateMessages[c.Verb], r.Msgs[0].ID)
}

// fault reports a command that failed; strict starts end with it.
func (s *script) fault(src *mqsc.Source, what string) error {
	line, _ := src.Place(0)
	s.failed++
	id := "AMQ5776E"
	if s.startup.opt.Lenient {
		id = "AMQ5777W"
	}
	s.startup.log.Warn().Str(obs.FieldAMQ, id).Str("file", s.name).Int("line", line).Msgf("%s:%d: %s", s.name, line, what)
	if s.startup.opt.Lenient {
		return nil
	}
	return fmt.Errorf("%w %s:%d: %s", ErrScript, s.name, line, what)
}

// configure runs the start-up scripts, and applies the security settings that they changed as the next start would.
func (up *startup) configure(ctx context.Context, v *dev) error {
	if err := up.runDev(ctx, v); err != nil {
		return err
	}
	if err := up.runSetup(ctx); err != nil {
		return err
	}
	up.warnOfDeveloperObjects()
	settings := func() []*objdef.Def { return up.definitions(objdef.ClassQmgr, objdef.ClassAuthinfo) }
	before, qmgrBefore := settings(), up.qm.QmgrDef()
	if err := up.runScripts(ctx); err != nil || slices.Equal(before, settings()) {
		return err
	}
	changed := func(keyword string) bool { return qmgrBefore.Get(keyword) != up.qm.QmgrDef().Get(keyword) }
	if slices.ContainsFunc(keyAttributes, changed) {
		up.security.keys.Forget()
		up.security.loadKeysAtStart()
	}
	return up.qm.Access().Load(context.Background())
}
