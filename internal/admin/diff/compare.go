package diff

import (
	"context"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/admin/export"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Comparison is the comparison of Drift, with the definitions and with what the scripts say about each.
type Comparison struct {
	Objects            []Object // those that the scripts mention come first, in their order
	Operations         []Operation
	Failures, Warnings []Note
	Definitions        map[string]int // by file: how many of its commands define, alter or delete
	Attempted          []qmgr.Key     // the objects and authority records of each DEFINE or SET that fails

	trial *trial
}

// Object is an object or record that the queue manager has, or that a new one has after the scripts.
type Object struct {
	Key            qmgr.Key
	Group          bool        // the QSGDISP(GROUP) definition
	Live, Expected *objdef.Def // either may be nil
	Place          Place
	Spared         bool // the scripts lack it, but a prune must not delete it
	Mention
}

// Mention is what scripts say about an object.
type Mention struct {
	Whole    bool // they define, set or delete it, and do not only alter it
	commands []*attr.Command
	subUser  string // the SUBUSER that their DEFINE has inherited, which counts as named
}

// Operation is a command that changes no definition.
type Operation struct {
	Note
	Parsed *attr.Command
}

func (m *Mention) add(c *attr.Command, change executor.Transition) {
	if change.New == nil || c.Verb == "DEFINE" || c.Verb == "SET" {
		m.Whole, m.commands, m.subUser = true, nil, ""
	}
	m.commands = append(m.commands, c)
}

// Mentioned reports whether any command concerns the object.
func (m *Mention) Mentioned() bool { return len(m.commands) > 0 }

// Named returns the last value that the scripts give to an attribute. A password is in plaintext.
func (m *Mention) Named(keyword string) (string, bool) {
	for _, c := range slices.Backward(m.commands) {
		if c.Has(keyword) {
			return c.Peek(keyword), true
		}
	}
	if keyword == "SUBUSER" && m.subUser != "" {
		return m.subUser, true
	}
	return "", false
}

// Forced returns the attributes that the scripts alter with FORCE.
func (m *Mention) Forced() (keywords []string) {
	for _, c := range m.commands {
		if c.Verb != "ALTER" || !c.Has("FORCE") {
			continue
		}
		for _, p := range c.Params {
			keywords = append(keywords, p.Key)
		}
	}
	return keywords
}

// Compare runs scripts on a new queue manager, as Drift does. The caller has the turn.
func (s *Service) Compare(ctx context.Context, id auth.Identity, scripts []Script) (*Comparison, error) {
	c := &Comparison{Definitions: map[string]int{}}
	t, err := s.runOnNew(ctx, id, scripts, c)
	if err != nil {
		return nil, err
	}
	c.Failures, c.Warnings = append(t.report.Failures, c.Failures...), t.report.Warnings
	c.Objects = make([]Object, len(t.order))
	for i, h := range t.order {
		c.Objects[i] = Object{h.key.Key, h.key.group, h.before, h.after, h.place, h.spared, h.Mention}
	}
	return c, ctx.Err()
}

// EachLive visits the live definitions, and those of the group, as far as id may know them.
func (s *Service) EachLive(id auth.Identity, visit func(k qmgr.Key, group bool, d *objdef.Def)) error {
	live, err := s.liveDefinitions()
	for k, d := range live {
		if !id.Admin {
			d = executor.Redact(d)
		}
		visit(k.Key, k.group, d)
	}
	return err
}

// Describe returns the difference between two definitions of an object, as a report shows it. Either may be nil.
func (c *Comparison) Describe(o *Object, before, after *objdef.Def) []Change {
	if before == after {
		return nil
	}
	changes := c.trial.describe(&history{before: before, after: after})
	for i := range changes {
		changes[i].Group = o.Group
	}
	return changes
}

// note files a command that has been tried.
func (c *Comparison) note(p executor.Tried, n Note) {
	switch {
	case p.Action:
		c.Operations = append(c.Operations, Operation{n, p.Command})
		return
	case !objdef.Blank(p.Command.Peek("CMDSCOPE")):
		n.Messages = []string{"CMDSCOPE cannot be applied; apply the files to each member, or use QSGDISP(GROUP)"}
		c.Failures = append(c.Failures, n)
	case p.Reply.Failed():
		c.Attempted = append(c.Attempted, c.keysDefinedBy(p.Command)...)
	case slices.ContainsFunc(p.Changes, func(change executor.Transition) bool { return changesDynamicObject(p.Command, change) }):
		n.Messages = []string{"an application has created this object, so apply does not manage it; use runmqsc for this command"}
		c.Failures = append(c.Failures, n)
	}
	c.Definitions[n.File]++
}

// changesDynamicObject reports whether the command's own object is one that comparisons leave out.
func changesDynamicObject(c *attr.Command, change executor.Transition) bool {
	return change.Old != nil && change.Key.Class == objdef.ClassOf(c.Kind) && !export.Includes(change.Old)
}

// keysDefinedBy returns the keys that a DEFINE or a SET AUTHREC names.
func (c *Comparison) keysDefinedBy(cmd *attr.Command) (keys []qmgr.Key) {
	expand := executor.For(c.trial.service.manager).WithInserts
	switch {
	case cmd.Verb == "DEFINE" && cmd.Object == "FNODE":
		return []qmgr.Key{{Class: graph.ClassNode, Name: graph.Key(expand(cmd.Peek("FLOW")), expand(cmd.Name))}}
	case cmd.Verb == "DEFINE":
		return []qmgr.Key{{Class: objdef.ClassOf(cmd.Kind), Name: expand(cmd.Name)}}
	case cmd.Verb == "SET" && cmd.Object == "AUTHREC":
		for _, entityType := range []string{"GROUP", "PRINCIPAL"} {
			for entity := range strings.SplitSeq(cmd.Peek(entityType), attr.ListSep) {
				name := objdef.AuthrecKey(cmd.Peek("OBJTYPE"), expand(cmd.Peek("PROFILE")), entityType, entity)
				keys = append(keys, qmgr.Key{Class: objdef.ClassAuthrec, Name: name})
			}
		}
	}
	return keys
}
