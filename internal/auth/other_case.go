package auth

import "strings"

// Spellings returns the users of the password file, or their groups, whose names equal name if case is ignored.
// entityType is Principal or Group.
func (u *Users) Spellings(entityType, name string) (found []string) {
	if u == nil {
		return nil
	}
	for _, user := range u.byName {
		names := user.Groups
		if entityType != Group {
			names = []string{user.Name}
		}
		for _, known := range names {
			if strings.EqualFold(known, name) {
				found = append(found, known)
			}
		}
	}
	return found
}
