package api

import (
	"fmt"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/ha/recovery"
)

// NativeHA is the state of a replicated queue manager, as one instance sees it.
type NativeHA struct {
	Instance  string             `json:"instance"`
	Waiting   string             `json:"waiting,omitempty"` // why there is no active instance, or why this one is not in sync
	Started   time.Time          `json:"started,omitzero"`  // zero if the instance is stopped
	Instances []NativeHAInstance `json:"instances"`
	Groups    *recovery.Status   `json:"groups,omitempty"` // only with a group in another region
}

// The roles of an instance, as dspmq prints them.
const (
	RoleActive  = "Active"
	RoleLeader  = "Leader" // of a group that does not serve
	RoleReplica = "Replica"
	RoleUnknown = "Unknown"
)

// NativeHAInstance is one instance of a replicated queue manager.
type NativeHAInstance struct {
	Name      string    `json:"name"`
	Role      string    `json:"role"`
	Address   string    `json:"address"`   // host:port for replication
	Connected bool      `json:"connected"` // to the active instance
	Reachable bool      `json:"reachable"` // from the instance that reports
	InSync    bool      `json:"inSync"`
	Backlog   uint64    `json:"backlogBytes"`
	Progress  string    `json:"progress,omitempty"` // what it is doing to catch up, or why it cannot
	NotReady  string    `json:"notReady,omitempty"` // why it could not start the queue manager
	Damaged   uint64    `json:"damagedRecords,omitempty"`
	Repairs   uint64    `json:"repairs,omitempty"` // records and whole stores, since its start
	Version   string    `json:"version,omitempty"`
	Heard     time.Time `json:"heard,omitzero"` // of its last report
}

func (h *NativeHA) find(matches func(NativeHAInstance) bool) NativeHAInstance {
	for _, instance := range h.Instances {
		if matches(instance) {
			return instance
		}
	}
	return NativeHAInstance{Role: RoleUnknown}
}

// Local returns the instance that reports.
func (h *NativeHA) Local() NativeHAInstance {
	return h.find(func(i NativeHAInstance) bool { return i.Name == h.Instance })
}

// Active returns the active instance or the leader, which has no name if there is none.
func (h *NativeHA) Active() NativeHAInstance {
	return h.find(func(i NativeHAInstance) bool { return i.Role == RoleActive || i.Role == RoleLeader })
}

// InSync counts the instances that vote and have caught up.
func (h *NativeHA) InSync() (n int) {
	for _, instance := range h.Instances {
		if instance.InSync {
			n++
		}
	}
	return n
}

// BreaksQuorum reports whether the queue manager would stop working without the local instance.
func (h *NativeHA) BreaksQuorum() bool {
	return len(h.Instances) == 1 || h.Local().InSync && h.InSync() < len(h.Instances)
}

// NoSuccessor says why no replica could take over from the active instance, or returns "".
func (h *NativeHA) NoSuccessor() string {
	var reasons []string
	for _, instance := range h.Instances {
		switch {
		case instance.Role == RoleActive:
		case instance.NotReady == "":
			return ""
		default:
			reasons = append(reasons, "instance "+instance.Name+" could not take over: "+instance.NotReady)
		}
	}
	return strings.Join(reasons, "; ")
}

// Kilobytes converts a backlog for display. It rounds up, so that 0 means none.
func Kilobytes(bytes uint64) uint64 { return (bytes + 1023) >> 10 }

// Quorum is the value of QUORUM.
func (h *NativeHA) Quorum() string { return fmt.Sprintf("%d/%d", h.InSync(), len(h.Instances)) }

// Refusal says why an instance that does not run the queue manager accepts no work.
func (h *NativeHA) Refusal(qm string) string {
	if leader := h.Active(); leader.Role == RoleLeader {
		return fmt.Sprintf("group %s of queue manager %s has the role %s, and serves no applications; its leader is %s",
			h.Groups.Local.Name, qm, h.Groups.Local.Role, leader.Name)
	}
	switch active := h.Active(); active.Name {
	case "":
		return fmt.Sprintf("queue manager %s has no active instance: %s", qm, h.Waiting)
	case h.Instance:
		return fmt.Sprintf("instance %s of queue manager %s is becoming active", h.Instance, qm)
	default:
		return fmt.Sprintf("instance %s of queue manager %s is a replica; the active instance is %s (%s)", h.Instance, qm, active.Name, active.Address)
	}
}
