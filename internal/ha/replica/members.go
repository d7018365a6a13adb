package replica

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
)

// maxRetired is the number of removed member ids that the group remembers.
const maxRetired = 16

// members is the group's configuration. The store keeps it with the applied index.
type members struct {
	Group   uint64   `json:"group"`
	Index   uint64   `json:"index"`  // of the entry that last changed it
	Formed  bool     `json:"formed"` // all instances have voted at some time
	List    []member `json:"members"`
	Retired []uint64 `json:"retired,omitempty"`
	Lineage lineage  `json:"lineage,omitempty"`

	// Only a group that was founded with a Link has these.
	Single bool `json:"single,omitempty"`
	Fresh  bool `json:"fresh,omitempty"` // it was founded without data
}

type member struct {
	Name  string `json:"name"`
	ID    uint64 `json:"id"`
	Voter bool   `json:"voter"`
}

func (m members) encode() []byte {
	b, _ := json.Marshal(m) // plain data cannot fail
	return b
}

func parseMembers(b []byte) (m members, err error) {
	if err = json.Unmarshal(b, &m); err == nil && (m.Group == 0 || m.voters() == 0) {
		err = errors.New("it has no group or no voter")
	}
	for i, one := range m.List {
		if one.ID == 0 || slices.ContainsFunc(m.List[:i], func(o member) bool { return o.ID == one.ID || o.Name == one.Name }) {
			err = fmt.Errorf("member %q is repeated or has no id", one.Name)
		}
	}
	if err != nil {
		return members{}, fmt.Errorf("the list of members cannot be read: %w", err)
	}
	return m, nil
}

// named returns the member of an instance. Its ID is 0 if there is none.
func (m members) named(name string) member {
	if i := slices.IndexFunc(m.List, func(o member) bool { return o.Name == name }); i >= 0 {
		return m.List[i]
	}
	return member{}
}

func (m members) voters() int { return len(m.confState().Voters) }

func (m members) confState() *pb.ConfState {
	state := &pb.ConfState{}
	for _, one := range m.List {
		if one.Voter {
			state.Voters = append(state.Voters, one.ID)
		} else {
			state.Learners = append(state.Learners, one.ID)
		}
	}
	return state
}

// changed returns the configuration after the entry at index. The context of a change is the instance's name.
func (m members) changed(change *pb.ConfChange, index uint64) members {
	id := change.GetNodeId()
	m.Index = index
	m.List = slices.DeleteFunc(slices.Clone(m.List), func(o member) bool { return o.ID == id })
	if change.GetType() == pb.ConfChangeRemoveNode {
		m.Retired = append(slices.Clone(m.Retired[max(len(m.Retired)+1-maxRetired, 0):]), id)
		return m
	}
	m.List = append(m.List, member{Name: string(change.Context), ID: id, Voter: change.GetType() == pb.ConfChangeAddNode})
	m.Formed = m.Formed || m.voters() == groupSize
	return m
}
