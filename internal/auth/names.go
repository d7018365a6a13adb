package auth

import "slices"

// Names decides whom a user or group name in a rule refers to. Authority records, CHLAUTH records and flows all use it.
// The zero value knows only local names, which are compared exactly.
type Names struct {
	// Canonical is the form in which the directory compares names. It is nil unless groups come from a directory.
	Canonical func(string) string
	// LocalGroups are group names that never refer to a directory's group.
	LocalGroups []string
}

// inDirectory returns the DirectoryEntity that a name refers to, or "".
func (n Names) inDirectory(entityType, name string) string {
	if n.Canonical == nil || entityType == Group && slices.Contains(n.LocalGroups, name) {
		return ""
	}
	return DirectoryEntity(entityType, n.Canonical(name))
}

// Refers reports whether a name of the given entity type refers to the user, or to one of the user's groups.
func (n Names) Refers(entityType, name, user string, groups []string) bool {
	if entityType == Principal && name == user && user != "" || entityType == Group && slices.Contains(groups, name) {
		return true
	}
	entity := n.inDirectory(entityType, name)
	return entity != "" && slices.Contains(groups, entity)
}

// refersToUser is Refers for a user who has not been looked up yet.
func (n Names) refersToUser(name, user string) bool {
	return n.Refers(Principal, name, user, []string{n.inDirectory(Principal, user)})
}
