package access

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// Earlier releases, like IBM MQ, gave the primary group of the user who created a queue manager full authority over it.
// Nobody chose that grant, so it must not reach a directory's group of the same name, or the users of the local socket.

// creatorTypes is the number of object types whose SYSTEM.DEFAULT objects identify those records.
const creatorTypes = 3

// CreatorGroups returns the groups, other than mqm, that have the records of a queue manager's creator. They are recognized by
// their content, because the queue manager may have changed hands or been loaded from an export since.
func CreatorGroups(records []auth.Record) (groups []string) {
	types := map[string][]string{}
	for _, r := range records {
		if identifiesCreator(r) && IsCreatorRecord(r) && !slices.Contains(types[r.Entity], r.Type) {
			if types[r.Entity] = append(types[r.Entity], r.Type); len(types[r.Entity]) == creatorTypes {
				groups = append(groups, r.Entity)
			}
		}
	}
	slices.Sort(groups)
	return groups
}

// identifiesCreator reports whether CreatorGroups looks at a record.
func identifiesCreator(r auth.Record) bool {
	return r.EntityType == auth.Group && r.Entity != auth.AdminGroup && strings.HasPrefix(r.Profile, "SYSTEM.DEFAULT.")
}

// IsCreatorGroup reports whether a group is mqm or one of CreatorGroups.
func (ctl *Control) IsCreatorGroup(group string) bool {
	return slices.Contains(ctl.records().names.LocalGroups, group)
}

// IsCreatorRecord reports whether a record is of the kind that creating a queue manager writes.
func IsCreatorRecord(r auth.Record) bool {
	if r.Profile == objdef.ClassProfile {
		return r.Auths == auth.Create
	}
	var all auth.Auth
	for _, word := range objdef.AuthsOf[r.Type] {
		all |= auth.ParseAuth(word)
	}
	return r.Auths == all && (r.Type == "QMGR" || strings.HasPrefix(r.Profile, "SYSTEM.") && !auth.IsGenericProfile(r.Profile))
}
