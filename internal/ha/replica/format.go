package replica

import (
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/store"
)

// A rolling upgrade has programs that read different formats. An instance records a format in its identity when all three have
// reported that they read it, and from then on an older program cannot start there. It may be written when all three have recorded it.

// formatPatches is added to a recorded format of 2 or 3 when the group may write store.EntryFormatPatched. Earlier programs refuse the sum.
// It is not part of report.Reads, where they would take it for formatLinked.
const formatPatches = store.EntryFormatPatched

func withoutPatches(format uint16) uint16 { return format &^ formatPatches }

func checkFormat(format, reads uint16) error {
	format = withoutPatches(format)
	if format == formatLinked && reads < format {
		return errors.New("the group is linked to one in another region: restore GroupName and the NativeHARecoveryGroup stanza, " +
			"which may have Enabled=No, or use a newer program")
	}
	if format > reads {
		return fmt.Errorf("the group uses replication format %d, and this program reads up to %d: use a newer program", format, reads)
	}
	return nil
}

// agreeOnFormat runs at each tick.
func (n *Node) agreeOnFormat() error {
	common := n.file.reads
	for _, name := range n.net.names {
		r, heard := n.net.reportOf(name)
		if !heard || n.isForeign(r) {
			common = 0
		} else if err := checkFormat(r.Format, n.file.reads); err != nil {
			return err
		}
		common = min(common, r.Reads)
	}
	if common == formatLinked && n.cfg.Link != nil && !n.wantsLink() {
		common--
	}
	remoteReads := n.remoteReadsPatches.Swap(false) // an older report may be from before a downgrade
	format := max(common, withoutPatches(n.self.format))
	if n.self.format&formatPatches != 0 || n.mayRecordPatches(format, remoteReads) {
		format |= formatPatches
	}
	if format != n.self.format && n.self.phase == phaseMember {
		n.self.format = format
		n.saveIdentity()
	}
	return nil
}

// allRead reports whether the programs of all instances read a format. It serves the founding of a group, when every peer is new.
// So, unlike allReadPatches, it has no foreign instance to exclude.
func (n *Node) allRead(format uint16) bool {
	for _, name := range n.net.names {
		if r, heard := n.net.reportOf(name); !heard || r.Reads < format {
			return false
		}
	}
	return n.file.reads >= format
}

// allReadPatches reports whether the programs of all instances read them.
func (n *Node) allReadPatches() bool {
	for _, name := range n.net.names {
		if r, heard := n.net.reportOf(name); !heard || n.isForeign(r) || !r.ReadsPatches {
			return false
		}
	}
	return n.cfg.readsPatches()
}

// mayRecordPatches also asks for the other group, if there is a link. The leader hears from that, and the replicas follow the leader.
func (n *Node) mayRecordPatches(format uint16, remoteReads bool) bool {
	if format < store.EntryFormat || !n.allReadPatches() {
		return false
	}
	for _, name := range n.net.names {
		if r, _ := n.net.reportOf(name); r.Format&formatPatches != 0 {
			return true
		}
	}
	return remoteReads || format < formatLinked && !n.wantsLink()
}

func (c Config) readsPatches() bool { return c.reads == 0 }

// NoteRemoteReadsPatches passes on what the other group has just reported as its Status.ReadsPatches.
func (n *Node) NoteRemoteReadsPatches(reads bool) { n.remoteReadsPatches.Store(reads) }
