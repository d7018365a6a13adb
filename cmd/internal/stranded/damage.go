package stranded

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/store/backup"
)

// Damage is what Salvage has had to leave out.
type Damage struct {
	Notices  []string
	messages map[recovery.Listed]bool // without queue and number, which the store does not pass on
}

// damageLog is a store.Namer that notes the messages that the store reports.
type damageLog struct {
	qmgr.StoreNames
	dir string

	mu     invariants.Mutex
	damage Damage
	wide   error // the first damage that stops the export
}

func (l *damageLog) Message(head []byte) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if h, err := msghead.Decode(head); err == nil {
		l.damage.messages[recovery.Listed{PutNanos: h.PutNanos, MsgID: h.MD.MsgID}] = true
	}
	return l.StoreNames.Message(head)
}

func (l *damageLog) notice(n store.Notice) {
	if n.Kind == store.Housekeeping {
		return
	}
	text := strings.ReplaceAll(n.Text, l.dir+string(filepath.Separator), "")
	l.mu.Lock()
	defer l.mu.Unlock()
	l.damage.Notices = append(l.damage.Notices, text)
	if n.Kind != store.RecordDamage && l.wide == nil {
		l.wide = fmt.Errorf("%w: %s", ErrWideDamage, text)
	}
}

// Salvage unpacks the store of an archive into dir, without its damaged records. It returns ErrWideDamage if more is lost than those.
func Salvage(archive *backup.Reader, dir string) (Damage, error) {
	for _, name := range store.SnapshotDirs {
		if err := os.MkdirAll(filepath.Join(dir, name), 0o700); err != nil {
			return Damage{}, err
		}
	}
	if err := archive.Extract(dir); err != nil {
		return Damage{}, err
	}
	return salvageDir(vfs.OS(), dir)
}

// ErrWideDamage means that the intact data may have consumed messages again, or lack messages that cannot be named.
var ErrWideDamage = errors.New("the damage is not confined to single messages")

func salvageDir(fsys vfs.FS, dir string) (Damage, error) {
	log := &damageLog{dir: dir, damage: Damage{messages: map[recovery.Listed]bool{}}}
	err := store.Salvage(store.Options{Dir: dir, FS: fsys, Namer: log, Notice: log.notice})
	if log.wide != nil {
		err = errors.Join(log.wide, err)
	} else if errors.Is(err, store.ErrCorrupt) {
		err = fmt.Errorf("%w: %w", ErrWideDamage, err)
	}
	slices.Sort(log.damage.Notices)
	log.damage.Notices = slices.Compact(log.damage.Notices) // the store is opened more than once
	return log.damage, err
}

// reportDamage names what is damaged, and removes it from the listed messages that seem to be consumed.
func (e *export) reportDamage(d Damage) {
	if len(d.Notices) == 0 {
		return
	}
	fmt.Fprintln(&e.report, "Damaged data, which is in no file. The backup has it as it is, so only qmgrd restore --accept-loss restores that.")
	for _, text := range d.Notices {
		fmt.Fprintf(&e.report, "  %s\n", text)
	}
	copied := map[recovery.Listed]bool{}
	for m := range e.listed.Messages {
		if d.messages[recovery.Listed{PutNanos: m.PutNanos, MsgID: m.MsgID}] {
			copied[m] = true
			delete(e.listed.Messages, m)
		}
	}
	e.reportMessages("Damaged messages that the other group had at its forced switch. It may lack the other damaged ones.", copied)
}
