package attr

import (
	_ "embed"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// MsgNoEffect is the warning about a stored-only attribute.
const MsgNoEffect = "AMQ8988W"

// MsgSecurityWarning is the warning about a command that succeeds, but may not give the protection that its user expects.
const MsgSecurityWarning = "AMQ8995W"

//go:embed tables/effects.tsv
var effectsFile string

type effect struct {
	storedOnly bool
	remark     string
}

// effects maps an object and a keyword to its row of effects.tsv. Package effects checks the file.
var effects = sync.OnceValue(func() map[[2]string]effect {
	link := regexp.MustCompile(`\[([^]]*)\]\([^)]*\)`)
	table := map[[2]string]effect{}
	for line := range strings.Lines(effectsFile) {
		if f := strings.Split(strings.TrimRight(line, "\r\n"), "\t"); len(f) == 4 {
			remark := strings.ReplaceAll(link.ReplaceAllString(f[3], "$1"), "`", "")
			table[[2]string{f[0], f[1]}] = effect{f[2] == "stored", remark}
		}
	}
	return table
})

// Family is the object whose rows of effects.tsv apply to a kind: CHANNEL for CHANNEL(SDR), QUEUE for QLOCAL.
func Family(k Kind) string {
	switch k {
	case "QLOCAL", "QMODEL", "QALIAS", "QREMOTE":
		return "QUEUE"
	}
	if obj, _, ok := strings.Cut(string(k), "("); ok && !strings.Contains(obj, " ") {
		return obj
	}
	return string(k)
}

// NoEffect returns a warning for each stored-only attribute that the command sets to a value other than its default.
// It also warns of ignored options. The warnings do not repeat the values, some of which are secret.
func (c *Command) NoEffect() []Message {
	warnings := c.ignoredOptions()
	for _, keyword := range c.OnlyOnZOS {
		warnings = append(warnings, Message{ID: MsgOptionIgnored, Inserts: []string{keyword, "it exists on z/OS only"}})
	}
	if c.Verb != "DEFINE" && c.Verb != "ALTER" && c.Verb != "SET" {
		return warnings
	}
	if topic, _ := c.Get("TOPICSTR"); c.Object == "SUB" && IsActivityTraceTopic(topic) {
		warnings = append(warnings, Message{ID: MsgNoEffect, Inserts: []string{"The subscription", NoActivityTrace}})
	}
	for _, p := range c.Params {
		if p.Attr == nil || p.Val == p.Attr.Default || strings.TrimSpace(p.Val) == "" {
			continue
		}
		e, ok := effects()[[2]string{string(c.Kind), p.Attr.Name}]
		if !ok {
			e = effects()[[2]string{Family(c.Kind), p.Attr.Name}]
		}
		if e.storedOnly && !c.isSystemDefault(p) {
			warnings = append(warnings, Message{ID: MsgNoEffect, Inserts: []string{p.Attr.Name, e.remark}})
		}
	}
	whole := effects()[[2]string{string(c.Kind), "*"}]
	if whole.storedOnly && len(warnings) == 0 && c.Verb == "DEFINE" && !strings.HasPrefix(c.Name, "SYSTEM.") {
		warnings = append(warnings, Message{ID: MsgNoEffect, Inserts: []string{"The object", whole.remark}})
	}
	return warnings
}

// isSystemDefault reports whether the command gives a SYSTEM object the value that it has in a new queue manager.
func (c *Command) isSystemDefault(p Param) bool {
	return slices.ContainsFunc(SystemObjects(), func(s SystemObject) bool {
		return s.Name == c.Name && s.Kind == c.Kind && slices.Contains(s.Attrs, KeyValue{p.Attr.Name, p.Val})
	})
}

// NoActivityTrace explains why a subscription to an ActivityTrace topic receives nothing.
const NoActivityTrace = "nothing is published on ActivityTrace topics; use qmgrd trace"

// IsActivityTraceTopic reports whether IBM MQ publishes an application activity trace on a topic.
func IsActivityTraceTopic(topic string) bool {
	return strings.HasPrefix(topic, "$SYS/MQ/INFO/QMGR/") && strings.Contains(topic, "/ActivityTrace")
}
