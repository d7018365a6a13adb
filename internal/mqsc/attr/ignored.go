package attr

import (
	"slices"
	"strings"
)

// MsgOptionIgnored is the warning about an option that a command accepts and cannot act on.
const MsgOptionIgnored = "AMQ8989W"

// ignoredOption describes options that have no effect. They are accepted because the rest of the command does what its user means.
type ignoredOption struct {
	command  string // a verb and its object, or "" for any
	keywords string
	when     func(c *Command, value string) bool // nil: always
	why      string
}

func valueIs(values ...string) func(*Command, string) bool {
	return func(_ *Command, value string) bool { return slices.Contains(values, value) }
}

// paramIs tests another parameter of the command. "" stands for one that is absent.
func paramIs(key string, values ...string) func(*Command, string) bool {
	return func(c *Command, _ string) bool {
		return slices.Contains(values, c.Peek(key))
	}
}

const useWhere = "a value selects nothing here; use WHERE"

var ignored = []ignoredOption{
	{"DISPLAY CHSTATUS", "SHORT", nil, "the current status is shown"},
	{"", "CHLDISP", valueIs("SHARED", "FIXSHARED"), "all channels are private"},
	{"", "INDISP", valueIs("GROUP"), "there are no group listeners"},
	{"", "SERVCOMP", nil, "there is one authorization service"},
	{"DISPLAY CFSTATUS", "SMDS", nil, "there are no shared message data sets"},
	{"DISPLAY CHLAUTH", "TYPE", func(c *Command, value string) bool { return value != "ALL" && paramIs("MATCH", "RUNCHECK")(c, value) },
		"MATCH(RUNCHECK) applies records of every type"},
	{"DISPLAY CHSTATUS", "NPMSPEED", nil, useWhere},
	{"DISPLAY CONN", "SUBID", nil, useWhere},
	{"DISPLAY GROUP", "OBSMSGS", valueIs("YES"), "a group has no obsolete messages"},
	{"DISPLAY QSTATUS", "OPENTYPE", func(c *Command, value string) bool { return value != "ALL" && paramIs("TYPE", "", "QUEUE")(c, value) },
		"it needs TYPE(HANDLE)"},
	{"DISPLAY SUB", "ALTDATE ALTTIME CRDATE CRTIME DESTCORL EXPIRY PSPROP PUBACCT PUBAPPID PUBPRTY REQONLY SELECTOR SELTYPE SUBLEVEL " +
		"SUBSCOPE USERDATA VARUSER WSCHEMA", nil, useWhere},
	{"DISPLAY TPSTATUS", "SUBID", nil, useWhere},
	{"REFRESH QMGR", "INCLINT NAME OBJECT", paramIs("TYPE", "PROXYSUB"), "it applies only to TYPE(CONFIGEV)"},
	{"RESET CLUSTER", "QUEUES", valueIs("NO"), "the member's queues are always removed"},
	{"RESET QMGR", "CHILD PARENT", paramIs("TYPE", "STATISTICS"), "it applies only to TYPE(PUBSUB)"},
	{"SET CHLAUTH", "ADDRESS ADDRLIST CLNTUSER QMNAME SSLCERTI SSLPEER USERLIST", paramIs("ACTION", "REMOVEALL"),
		"ACTION(REMOVEALL) removes every record of the profile and type"},
	{"START CHINIT", "ENVPARM", nil, "it exists on z/OS only"},
}

// ignoredOptions returns a warning for each option of the command that has no effect.
func (c *Command) ignoredOptions() (warnings []Message) {
	if c.Verb == "DEFINE" || c.Verb == "ALTER" {
		return nil
	}
	name := c.Verb + " " + c.Object
	for _, o := range ignored {
		if o.command != "" && o.command != name {
			continue
		}
		for key := range strings.FieldsSeq(o.keywords) {
			if !c.setsOption(key) {
				continue
			}
			if o.when == nil || o.when(c, c.Peek(key)) {
				c.MarkRead(key)
				warnings = append(warnings, Message{ID: MsgOptionIgnored, Inserts: []string{key, o.why}})
			}
		}
	}
	return warnings
}

// setsOption reports whether the command has a keyword as a flag or with a value. A DISPLAY may also just ask for it.
func (c *Command) setsOption(key string) bool {
	for _, p := range c.Params {
		if p.Key == key {
			isFlag := p.Attr != nil && p.Attr.Type == TFlag
			return isFlag || strings.TrimSpace(p.Val) != ""
		}
	}
	return false
}
