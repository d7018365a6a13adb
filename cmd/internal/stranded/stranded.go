// Package stranded writes the messages that only a diverged group has, as dmpmqmsg files with a report.
//
// It reads the store itself, because a queue manager would hide messages that have expired, are in doubt or cannot be got.
package stranded

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/delaymsg"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/mq"
)

// ReportName is the file of the report.
const ReportName = "report.txt"

// ApartDir is the subfolder for messages that must not simply be loaded.
const ApartDir = "apart"

// Counts sum up an export.
type Counts struct{ Exported, Apart, Consumed, Prepared, InDoubt, Changed int }

type export struct {
	Counts
	store   store.Store
	listed  recovery.List
	common  commonData
	batches batches
	names   map[store.QID]string
	files   fileSet
	report  bytes.Buffer
}

// Export writes the messages of a store that are not in the other group's list to dir. All files are on disk when it returns.
func Export(s store.Store, manager string, diverged recovery.Divergence, damage Damage, dir string) (_ Counts, err error) {
	e := &export{store: s, names: map[store.QID]string{}, files: fileSet{manager: manager, dir: dir, all: map[file]*contents{}}}
	if e.listed, err = recovery.ParseList(diverged.List); err != nil {
		return Counts{}, err
	}
	if e.common, err = newCommonData(diverged); err != nil {
		return Counts{}, err
	}
	e.files.uncompared = diverged.Uncompared()
	if e.batches, err = readBatches(s, e.listed, e.common); err != nil {
		return Counts{}, err
	}
	if err := e.exportMessages(); err != nil {
		return Counts{}, errors.Join(err, e.files.close())
	}
	if err := e.files.finish(); err != nil {
		return Counts{}, err
	}
	e.reportFiles()
	e.reportDamage(damage)
	e.reportRepeats()
	if err := errors.Join(e.reportPrepared(), e.reportChanged(e.listed.Entries)); err != nil {
		return Counts{}, err
	}
	return e.Counts, vfs.ReplaceBytes(filepath.Join(dir, ReportName), 0o600, e.report.Bytes())
}

// reportRepeats names the messages that both groups may have delivered.
func (e *export) reportRepeats() {
	if e.common.known { // the rest are the other group's own
		maps.DeleteFunc(e.listed.Messages, func(m recovery.Listed, _ bool) bool { return !e.common.has(m) })
	}
	if len(e.listed.Messages) > 0 || len(e.batches.all) > 0 {
		fmt.Fprintln(&e.report, "Flows and applications may have processed the messages below at both sites, so the files may repeat their output.\n"+
			"On a transmission queue outside clusters, CORRELID is the MsgId with which a message arrives.")
	}
	e.Consumed, e.InDoubt = len(e.listed.Messages), len(e.listed.InDoubt)
	e.reportMessages("Messages that the other group had at its forced switch, and this one has not. They may have been delivered twice.", e.listed.Messages)
	e.reportBatches()
	e.reportMessages("Puts that were in doubt at the forced switch. Those that this group has are exported; the other has them too if it committed them.",
		e.listed.InDoubt)
}

func (e *export) name(q store.QID) string { return cmp.Or(e.names[q], fmt.Sprint("number-", q)) }

// read returns a message as dmpmqmsg gets it, with its properties in an MQRFH2. delay is nil unless the message is delayed.
func (e *export) read(q store.QID, number store.Seq) (_ *mq.Message, delay *delaymsg.Header, _ error) {
	rec, err := e.store.Read(q, number)
	if err != nil {
		return nil, nil, err
	}
	head, err := msghead.Decode(rec.Head)
	if err != nil {
		return nil, nil, err
	}
	if e.name(q) == delaymsg.Queue {
		if head, rec.Body, delay, err = delaymsg.Unwrap(head, rec.Body); err != nil {
			return nil, nil, err
		}
	}
	md := &head.MD
	if properties, err := mqi.DecodeProps(head.Props); err != nil {
		return nil, nil, err
	} else if len(properties) > 0 {
		rec.Body, _ = mqi.DeliverProps(md, rec.Body, properties, mqi.PropControl{Queue: mqi.MQPROP_FORCE_MQRFH2, Options: mqi.MQGMO_PROPERTIES_FORCE_MQRFH2})
	}
	m := &mq.Message{Body: rec.Body, Type: md.MsgType, Persistence: mq.NonPersistent, Priority: int(md.Priority), Format: md.Format,
		CCSID: md.CodedCharSetID, Encoding: md.Encoding, MsgID: mq.ID(md.MsgID), CorrelID: mq.ID(md.CorrelID), GroupID: mq.ID(md.GroupID),
		Seq: md.MsgSeqNumber, Offset: md.Offset, Flags: md.MsgFlags, ReplyTo: md.ReplyToQ, ReplyToQMgr: md.ReplyToQMgr, Report: md.Report,
		Feedback: md.Feedback, User: md.UserIdentifier, Appl: md.PutApplName, ApplType: md.PutApplType, BackoutCount: md.BackoutCount,
		AccountingToken: md.AccountingToken, ApplIdentity: md.ApplIdentityData, ApplOrigin: md.ApplOriginData, OriginalLength: md.OriginalLength}
	if rec.Persistent {
		m.Persistence = mq.Persistent
	}
	if head.Expire != 0 {
		m.Expiry = max(time.Until(time.UnixMilli(head.Expire)), time.Second/10)
	}
	if len(md.PutTime) == 8 {
		m.PutTime, _ = time.Parse("20060102150405.00", md.PutDate+md.PutTime[:6]+"."+md.PutTime[6:]) // an application may set any text
	}
	return m, delay, nil
}

// identifiers names a message. correlID is zero unless the message is on a transmission queue.
func identifiers(msgID, correlID mqi.ID) string {
	if correlID == (mqi.ID{}) {
		return fmt.Sprintf("MSGID(%X)", msgID[:])
	}
	return fmt.Sprintf("MSGID(%X) CORRELID(%X)", msgID[:], correlID[:])
}

// describe names a message of the other group's list.
func (e *export) describe(m recovery.Listed) string {
	return fmt.Sprintf("QUEUE(%s) %s", e.name(m.Queue), identifiers(m.MsgID, e.listed.CorrelIDs[m.Place()]))
}

func (e *export) reportMessages(heading string, listed map[recovery.Listed]bool) {
	fmt.Fprintln(&e.report, heading)
	byPlace := func(a, b recovery.Listed) int {
		return cmp.Or(cmp.Compare(a.Queue, b.Queue), cmp.Compare(a.Number, b.Number))
	}
	for _, m := range slices.SortedFunc(maps.Keys(listed), byPlace) {
		fmt.Fprintf(&e.report, "  %s\n", e.describe(m))
	}
	e.endSection(len(listed))
}

func (e *export) endSection(entries int) {
	if entries == 0 {
		fmt.Fprintln(&e.report, "  none")
	}
}

// reportPrepared reads the keys of docs/format/state.md: format u32 | length of the global part u8 | global part | branch part.
func (e *export) reportPrepared() error {
	fmt.Fprintln(&e.report, "Prepared or heuristically completed branches. The files include their uncommitted puts and gets.")
	defer func() { e.endSection(e.Prepared) }()
	return e.store.Range(store.TableIndoubt, nil, nil, func(key, _ []byte) error {
		if len(key) < 5 || len(key)-5 < int(key[4]) {
			return fmt.Errorf("the prepared branch %X cannot be read", key)
		}
		e.Prepared++
		fmt.Fprintf(&e.report, "  XA_FORMATID[%X] XA_GTRID[%X] XA_BQUAL[%X]\n", key[:4], key[5:][:key[4]], key[5:][key[4]:])
		return nil
	})
}

func (e *export) reportChanged(listed map[mqi.ID]bool) error {
	fmt.Fprintln(&e.report, "Definitions and retained publications that are new or changed here. They are only in the backup.")
	defer func() { e.endSection(e.Changed) }()
	return recovery.EachEntry(e.store, func(table store.Table, key []byte, digest mqi.ID) {
		if !listed[digest] {
			e.Changed++
			fmt.Fprintf(&e.report, "  %s\n", cmp.Or(qmgr.StoreNames{}.Entry(table, key), fmt.Sprintf("%q", key)))
		}
	})
}
