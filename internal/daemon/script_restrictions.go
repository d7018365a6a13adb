package daemon

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth/restriction"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// The automatic configuration continues after a failed command, unless the queue manager would then be more open than the script says.

const restrictionFailed = "this command restricts access, so the queue manager does not start without it; " +
	"correct or remove it, or run qmgrd start --mqsc-lenient"

// lacksRestriction reports whether a command has failed that would have restricted access to the queue manager qm.
// exists tells whether the queue manager has an object.
func lacksRestriction(src *mqsc.Source, r *attr.Reply, qm string, exists func(objdef.Class, string) bool) bool {
	if src.CheckForm() != nil {
		return mayRestrictAccess(src, qm, exists)
	}
	return hasFailed(src, r) && restrictsAccess(src, qm, exists)
}

func restrictsAccess(src *mqsc.Source, qm string, exists func(objdef.Class, string) bool) bool {
	c, syntax := mqsc.ParseAccepted(src)
	if syntax != nil || !runsOn(c, qm) {
		return false
	}
	switch c.Verb + " " + c.Object {
	case "SET CHLAUTH":
		return chlauthRestricts(c)
	case "SET AUTHREC":
		removed := command.ParamOf(c, "AUTHRMV")
		return removed != "" && removed != "NONE" || command.ParamOf(c, "AUTHADD") == "NONE"
	case "DELETE AUTHREC":
		return true
	case "DELETE CHANNEL", "STOP CHANNEL", "DELETE LISTENER", "STOP LISTENER":
		return exists(objdef.Class(c.Object), c.Name)
	case "ALTER CHANNEL": // hardening scripts name supplied channels that may not exist; any other missing name may be mistyped
		isAbsentSystemChannel := strings.HasPrefix(c.Name, "SYSTEM.") && !exists(objdef.ClassChannel, c.Name)
		return !isAbsentSystemChannel && setsRestriction(c)
	case "DEFINE CHANNEL", "DEFINE LISTENER": // one that is missing admits nobody
		return exists(objdef.ClassOf(c.Kind), c.Name) && (setsRestriction(c) || replacesByCopy(c))
	case "DEFINE AUTHINFO":
		return setsRestriction(c) || exists(objdef.ClassAuthinfo, c.Name) && replacesByCopy(c)
	}
	return (c.Verb == "DEFINE" || c.Verb == "ALTER") && setsRestriction(c)
}

// replacesByCopy reports whether a definition takes its values from another object, which may have any restriction.
func replacesByCopy(c *attr.Command) bool {
	return c.Has("LIKE") && command.Yes(c, "REPLACE") && command.ParamOf(c, "CHLTYPE") != "CLNTCONN"
}

func setsRestriction(c *attr.Command) bool {
	if command.ParamOf(c, "CHLTYPE") == "CLNTCONN" {
		return false
	}
	return slices.ContainsFunc(c.Params, func(p attr.Param) bool { return restriction.Restricts(c.Object, p.Key, p.Val) })
}

// chlauthRestricts counts USERSRC(MAP) as a restriction, because without the record the peer keeps a user that may have more authority.
func chlauthRestricts(c *attr.Command) bool {
	isBlockList := config.IsOneOf(command.ParamOf(c, "TYPE"), "BLOCKUSER", "BLOCKADDR")
	switch {
	case strings.HasPrefix(command.ParamOf(c, "ACTION"), "REMOVE"):
		return !isBlockList
	case command.ParamOf(c, "WARN") == "YES":
		return false
	}
	return command.ParamOf(c, "USERSRC") != "CHANNEL" || restriction.RequiresPassword(command.ParamOf(c, "CHCKCLNT"))
}

// lacksRestriction is the function of that name for the queue manager that is starting.
func (up *startup) lacksRestriction(src *mqsc.Source, r *attr.Reply) bool {
	return lacksRestriction(src, r, up.opt.Name, up.qm.Defined)
}

// mayRestrictAccess judges a text that was refused for its encoding or line ends, and so may hold several commands.
func mayRestrictAccess(src *mqsc.Source, qm string, exists func(objdef.Class, string) bool) bool {
	var join mqsc.Joiner
	narrow := strings.ReplaceAll(src.Text, "\x00", "") // a line of UTF-16 without a mark is cut within a character
	for line := range strings.SplitSeq(textfile.DecodeLegacy([]byte(narrow)), "\n") {
		for _, c := range join.Add(strings.ToValidUTF8(line, "?")).Commands {
			if restrictsAccess(c, qm, exists) {
				return true
			}
		}
	}
	return src.Over || join.Pending() // the rest of it is unknown
}
