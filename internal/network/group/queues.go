package group

import (
	"hash/fnv"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/group/igq"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// maxLowLevel is the longest message in a structure below CFLEVEL(4).
const maxLowLevel = 63 << 10

var (
	errNotUnique     = &backend.Error{Reason: mqi.MQRC_OBJECT_NOT_UNIQUE, Text: "a private and a shared queue cannot have the same name"}
	errNoStructure   = &backend.Error{Reason: mqi.MQRC_CF_STRUC_ERROR, Text: "the queue's CFSTRUCT is not defined"}
	errFailed        = &backend.Error{Reason: mqi.MQRC_CF_STRUC_FAILED, Text: "the queue's structure has failed; run RECOVER CFSTRUCT"}
	errRecovering    = &backend.Error{Reason: mqi.MQRC_CF_STRUC_IN_USE, Text: "the queue's structure is being recovered"}
	errLevel         = &backend.Error{Reason: mqi.MQRC_WRONG_CF_LEVEL, Text: "messages over 63 KB need CFLEVEL(4) or CFLEVEL(5)"}
	errNotPersistent = &backend.Error{Reason: mqi.MQRC_PERSISTENT_NOT_ALLOWED, Text: "persistent messages need a structure with RECOVER(YES)"}
	errProperties    = &backend.Error{Reason: mqi.MQRC_PROPERTIES_TOO_BIG, Text: "the properties of a shared message are limited to 512 KiB"}
)

// IsLocal implements qmgr.Sharing.
func (s *Service) IsLocal(qmgrName, queue string) bool {
	return qmgrName == s.config.Group || qmgrName != "" && s.manager != nil &&
		s.manager.QmgrDef().Get("SQQMNAME") == "IGNORE" && s.isPeer(qmgrName) && qmgr.IsShared(s.definition(objdef.ClassQueue, queue))
}

// IsAbsent implements qmgr.Sharing.
func (s *Service) IsAbsent(member string) bool {
	return s.loaded.Load() && s.isPeer(member) && s.manager.QmgrDef().Get("IGQ") == "ENABLED" && !s.has(sharing.Active, member) && s.Usable() == nil
}

// Obstacle implements qmgr.Sharing.
func (s *Service) Obstacle() string { return s.agent.Obstacle() }

// CheckQueue implements qmgr.Sharing.
func (s *Service) CheckQueue(d *objdef.Def) error {
	if !qmgr.IsShared(d) {
		if s.has(sharing.Queues, d.Name) {
			return errNotUnique
		}
		return nil
	}
	if err := s.Usable(); err != nil {
		return err
	}
	switch name := d.Get("CFSTRUCT"); s.structureStatus(name) {
	case statusFailed:
		return errFailed
	case statusRecovering:
		return errRecovering
	default:
		if !s.has(sharing.Structures, name) {
			return errNoStructure
		}
	}
	return nil
}

// CheckPut implements qmgr.Sharing.
func (s *Service) CheckPut(d *objdef.Def, message store.Rec) error {
	switch structure := s.definition(objdef.ClassCFStruct, d.Get("CFSTRUCT")); {
	case structure == nil:
		return errNoStructure
	case message.Persistent && !structure.Yes("RECOVER"):
		return errNotPersistent
	case len(message.Body) > maxLowLevel && structure.Int("CFLEVEL") < 4:
		return errLevel
	case len(message.Head) > sharing.MaxHead:
		return errProperties
	}
	return s.Admit(len(message.Head) + len(message.Body))
}

// Attach implements backend.Queues. It lets the shared transmission queue wake the agent.
func (s *Service) Attach(queue string, index backend.Index) {
	if queue == xmitq.IGQQueue {
		index = wakingIndex{index, s.agent}
	}
	s.Member.Attach(queue, index)
}

// Settle implements qmgr.Sharing.
func (s *Service) Settle(queue string) {
	if queue == xmitq.IGQQueue && s.Depth(queue) > 0 {
		s.SettleDeliveries()
	}
}

// isFor reports whether a message on the shared transmission queue is one that a member's agent gets.
func isFor(head []byte, member string) bool {
	h, err := msghead.Decode(head)
	return err == nil && h.MD.CorrelID == xmitq.AgentKey(member)
}

type wakingIndex struct {
	backend.Index
	agent *igq.Agent
}

func (w wakingIndex) Add(id string, head []byte, size int, state backend.State) {
	w.Index.Add(id, head, size, state)
	w.agent.Wake()
}

func (w wakingIndex) SetState(id string, state backend.State) {
	w.Index.SetState(id, state)
	w.agent.Wake()
}

// IsPeer implements igq.Group.
func (s *Service) IsPeer(name string) bool { return s.manager != nil && s.isPeer(name) }

// Peers implements qmgr.Sharing.
func (s *Service) Peers() []string {
	return slices.DeleteFunc(slices.Clone(s.members()), func(name string) bool { return name == s.config.Member })
}

// Damaged implements igq.Group.
func (s *Service) Damaged(queue string) bool {
	o := s.manager.Lookup(objdef.ClassQueue, queue)
	return o != nil && o.Queue != nil && o.Queue.Damaged()
}

// transmitQueue is what each put needs from one definition of the shared transmission queue.
type transmitQueue struct {
	xmitq.SharedQueue
	def *objdef.Def
}

func (s *Service) transmitQueueOf(d *objdef.Def) *transmitQueue {
	if known := s.transmit.Load(); known != nil && known.def == d {
		return known
	}
	version := fnv.New64a()
	version.Write(d.Encode(0))
	q := &transmitQueue{def: d}
	q.SharedQueue = xmitq.SharedQueue{Version: version.Sum64(), Shared: qmgr.IsShared(d), XmitUsage: d.Get("USAGE") == "XMITQ",
		MaxMsgL: int(d.Int("MAXMSGL")), MaxDepth: int(d.Int("MAXDEPTH")), Put: d.Get("PUT") == "ENABLED"}
	s.transmit.Store(q)
	return q
}

// Routing implements igq.Group. It leaves the depth at zero, because the put checks MAXDEPTH with the group.
func (s *Service) Routing() xmitq.Group {
	g := xmitq.Group{Member: s.isPeer, IGQ: s.manager.QmgrDef().Get("IGQ") == "ENABLED"}
	d := s.definition(objdef.ClassQueue, xmitq.IGQQueue)
	if !g.IGQ || d == nil {
		return g
	}
	g.Queue = new(s.transmitQueueOf(d).SharedQueue)
	if structure := s.definition(objdef.ClassCFStruct, d.Get("CFSTRUCT")); structure != nil {
		g.Queue.Structure = xmitq.Structure{Level: int(structure.Int("CFLEVEL")), Recover: structure.Yes("RECOVER")}
	}
	g.Queue.Structure.RC = backend.Reason(s.CheckQueue(d))
	return g
}

// Removed implements qmgr.Sharing and igq.Group.
func (s *Service) Removed() (members []string, leader string) {
	if !s.loaded.Load() {
		return nil, ""
	}
	for _, e := range s.Entries(sharing.Evicted) {
		if !s.has(sharing.Roster, e.Value) {
			members = append(members, e.Value)
		}
	}
	slices.Sort(members)
	return slices.Compact(members), s.Leader()
}
