package group

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

// replyLimit bounds the wait for another member's reply to a command.
const replyLimit = 30 * time.Second

// forward runs a command with CMDSCOPE on one member, or on all active members.
func (s *Service) forward(r *executor.Request, scope string) *attr.Reply {
	c, label := *r.Command(), "CMDSCOPE("+scope+")"
	disposition := command.ParamOf(&c, "QSGDISP")
	switch err := s.Sync(); {
	case err != nil:
		return executor.GroupRefusal(label, err)
	case c.Verb != "DISPLAY" && (disposition == "SHARED" || disposition == "GROUP"):
		return conflict(label, "a command with QSGDISP("+disposition+") already applies to the whole group")
	case scope != "*" && !s.has(sharing.Active, scope):
		return command.Conflict(mqi.MQRCCF_COMMAND_SCOPE_ERROR, label, "no such member is active in group "+s.config.Group)
	}
	c.Params = slices.DeleteFunc(slices.Clone(c.Params), func(p attr.Param) bool { return p.Key == "CMDSCOPE" })
	request := remoteCommand{Command: c, User: r.Identity()}
	var reply *attr.Reply
	send := func() { reply = s.askAll(r.Context(), scope, request) }
	if !s.manager.Access().UsesDirectoryGroups() {
		send()
	} else if !auth.Await(r.Context(), send) { // the other member may wait for its directory
		return executor.GroupRefusal(label, auth.ErrUnavailable)
	}
	return reply
}

// askAll sends a request to the members in its scope.
func (s *Service) askAll(ctx context.Context, scope string, request remoteCommand) *attr.Reply {
	if scope != "*" {
		return s.ask(ctx, scope, request)
	}
	members := s.names(sharing.Active)
	replies := make([]*attr.Reply, len(members))
	var wg sync.WaitGroup
	for i, member := range members {
		wg.Go(func() { replies[i] = s.ask(ctx, member, request) })
	}
	wg.Wait()
	return merge(members, replies)
}

func (s *Service) ask(ctx context.Context, member string, request remoteCommand) *attr.Reply {
	key := sharing.Scoped(member, s.NewID())
	value, err := pack(request)
	if err == nil {
		err = s.Post(sharing.Requests, key, value)
	}
	if err != nil {
		return executor.GroupRefusal(member, err)
	}
	ctx, cancel := context.WithTimeout(ctx, replyLimit)
	defer cancel()
	s.WaitFor(ctx, func() bool { return s.has(sharing.Replies, key) || !s.has(sharing.Active, member) })
	// If a deletion below fails, the key ends with its writer's lease.
	if value = s.Entry(sharing.Replies, key).Value; value == "" {
		_ = s.Post(sharing.Requests, key, "")
		return executor.GroupRefusal(member, errors.New("the member did not reply; it may have run the command"))
	}
	_ = s.Post(sharing.Replies, key, "")
	var reply remoteReply
	if err := unpack(value, &reply); err != nil {
		return executor.GroupRefusal(member, err)
	}
	return reply.local()
}

// merge labels each member's rows and messages. The result fails if any member's did.
func merge(members []string, replies []*attr.Reply) *attr.Reply {
	schema, _ := attr.SchemaOf("GROUP")
	label, _ := schema.Lookup("QMNAME")
	merged := &attr.Reply{}
	var rows []attr.Row
	for i, reply := range replies {
		if reply.CC > merged.CC {
			merged.CC, merged.RC = reply.CC, reply.RC
		}
		if len(reply.Msgs) > 0 {
			merged.Msgs = slices.Concat(merged.Msgs, []attr.Message{{ID: msgResponse, Inserts: members[i : i+1]}}, reply.Msgs)
		}
		for _, row := range rowsOf(reply) {
			if !slices.ContainsFunc(row.Items, func(item attr.Item) bool { return item.Key == label.Name }) {
				row.Items = append(row.Items, attr.Item{Key: label.Name, Val: members[i], Attr: label})
			}
			rows = append(rows, row)
		}
	}
	if len(rows) > 0 {
		merged.Rows = slices.Values(rows)
	}
	return merged
}

// serveRequests runs the commands that other members send. Deleting a request first makes it run at most once.
func (s *Service) serveRequests() {
	for s.requested.Wait(s.ctx, time.Second) {
		for key, e := range s.Entries(sharing.Requests) {
			if strings.HasPrefix(key, sharing.Scoped(s.config.Member, "")) && s.Usable() == nil && s.Post(sharing.Requests, key, "") == nil {
				reply := func() { _ = s.Post(sharing.Replies, key, s.answer(e.Value)) } // after a failure, the sender times out
				if s.manager.Access().UsesDirectoryGroups() {
					s.wg.Go(reply) // a lookup must delay only the sender, who has one request at a time
				} else {
					reply()
				}
			}
		}
	}
}

func (s *Service) answer(value string) (packed string) {
	var request remoteCommand
	err := unpack(value, &request)
	if err == nil {
		ctx := changelog.WithActor(s.ctx, changelog.Actor{Origin: "CMDSCOPE"})
		packed, err = pack(remote(executor.For(s.manager).Execute(ctx, &request.Command, s.localIdentity(request.User))))
	}
	if err != nil {
		packed, _ = pack(remote(executor.GroupRefusal(s.config.Member, err)))
	}
	return packed
}

// localIdentity gives a user of another member the groups and rights that the name has here.
// A member's own start-up scripts run under its name, and are trusted as the member is.
func (s *Service) localIdentity(sent auth.Identity) auth.Identity {
	if system := auth.System(sent.User); sent.Admin && sent.Origin == system.Origin && s.has(sharing.Roster, sent.User) {
		return system
	}
	id := auth.Identity{User: sent.User, UID: -1, Origin: sent.Origin, Unproven: sent.Unproven}
	// The sender has demanded proof of the name only if it is an administrator's there too.
	if account := s.manager.Access().Account(sent.User); !sent.Unproven && (sent.Admin || !account.Admin) {
		id.Groups, id.Admin = account.Groups, account.Admin
	}
	return id
}
