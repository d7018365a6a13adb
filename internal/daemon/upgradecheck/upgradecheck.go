// Package upgradecheck finds what this release refuses, or does differently, in the configuration of a queue manager that an earlier
// release has run. It has a rule for each upgrade step in the changelog that the stored configuration can show, and does no I/O.
package upgradecheck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/audit"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// maxListed is the number of names in one warning.
const maxListed = 20

// Classes are the classes of the definitions that the rules read.
var Classes = slices.Concat(audit.Classes, []objdef.Class{objdef.ClassSub, graph.ClassNode, graph.ClassWire})

// Input is the configuration of a stopped queue manager.
type Input struct {
	Definitions []*objdef.Def
	Config      *config.Config
	Users       *auth.Users
	Account     auth.DirectoryFunc
	// HasKeys says that the key repository has certificates, which may have been trusted for logins.
	HasKeys bool
	// KeySubstitution is the warning about an SSLKEYR that does not name the keys in use, or blank.
	KeySubstitution string
}

type checker struct {
	Input
	byClass  map[objdef.Class][]*objdef.Def
	warnings []string
}

// Warnings returns one text for each step that may apply. Definitions cannot show what clients and partners really do.
func Warnings(in Input) []string {
	c := &checker{Input: in, byClass: map[objdef.Class][]*objdef.Def{}}
	for _, d := range in.Definitions {
		class := objdef.ClassOf(d.Kind)
		c.byClass[class] = append(c.byClass[class], d)
	}
	for _, qmgr := range c.byClass[objdef.ClassQmgr] {
		c.checkLogins(qmgr)
		c.checkPartners(qmgr)
		c.checkNetworkViewers(qmgr)
	}
	c.checkCommandGrants()
	c.checkAddresses()
	c.checkKeys()
	c.checkFlows()
	c.checkSubscriptions()
	return c.warnings
}

// warn adds a warning about some objects, unless there are none. The first verb of the format is for their names.
func (c *checker) warn(names []string, format string) {
	if len(names) == 0 {
		return
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	list := fmt.Sprintf("%q", names[0])
	for _, name := range names[1:min(len(names), maxListed)] {
		list += fmt.Sprintf(", %q", name)
	}
	if len(names) > maxListed {
		list += fmt.Sprintf(" and %d more", len(names)-maxListed)
	}
	c.warnings = append(c.warnings, fmt.Sprintf(format, list))
}

func (c *checker) namesOf(class objdef.Class, match func(*objdef.Def) bool) (names []string) {
	for _, d := range c.byClass[class] {
		if match(d) {
			names = append(names, d.Name)
		}
	}
	return names
}

func (c *checker) checkKeys() {
	if c.HasKeys && c.Config.ClientCAFile == "" {
		c.warnings = append(c.warnings, "no client certificate logs in over HTTPS any more. If users or contexts do so, "+
			"set ClientCAFile in the HTTPS stanza of qm.ini to a file with only their CAs")
	}
	if c.KeySubstitution != "" {
		c.warnings = append(c.warnings, "a script can no longer set this value: "+c.KeySubstitution)
	}
}

func (c *checker) checkSubscriptions() {
	hasInsert := func(text string) bool {
		return text != attr.ReplaceInserts(text, func(word string) (string, bool) {
			word = strings.ToUpper(word)
			return "", word == "QMNAME" || strings.HasPrefix(word, "MQ_")
		})
	}
	c.warn(c.namesOf(objdef.ClassSub, func(d *objdef.Def) bool { return hasInsert(d.Name) || hasInsert(d.Get("TOPICSTR")) }),
		"commands now replace the inserts in these subscriptions, so their scripts no longer match them: %s. "+
			"Delete them with the earlier release, and define them again afterwards")
}
