package directory

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-ldap/ldap/v3"
)

const (
	maxGroups      = 1000
	maxNesting     = 16
	maxFilterTerms = 100
	noAttributes   = "1.1" // RFC 4511
)

var (
	errTooManyGroups = fmt.Errorf("the user is in more than %d groups", maxGroups)
	errSizeLimit     = errors.New("more entries match than the server's size limit allows; raise it for LDAPUSER")
)

// groupNames returns the DN of each of a user's groups, and its GRPFIELD if no other group has the same.
func (s *session) groupNames(found *ldap.Entry, user string) ([]string, error) {
	groups, err := s.groupsOf(found, user)
	if err != nil {
		return nil, err
	}
	var names, short []string
	own := map[string]bool{}
	for _, group := range groups {
		names = append(names, group.DN)
		if s.groupBase != "" && within(s.groupBase, group.DN) {
			own[group.DN], short = true, append(short, group.GetEqualFoldAttributeValues(s.groupField)...)
		}
	}
	namesakes, err := s.namesakes(short)
	if err != nil {
		return nil, err
	}
	owners := map[string][]string{}
	for _, group := range unseen(namesakes, map[string]bool{}) {
		for _, value := range group.GetEqualFoldAttributeValues(s.groupField) {
			owners[strings.ToLower(value)] = append(owners[strings.ToLower(value)], group.DN)
		}
	}
	for _, value := range short {
		// With SEARCHUSR, the user's entry can be of another class than the group that owns the name.
		if dns := owners[strings.ToLower(value)]; len(dns) == 1 && own[dns[0]] {
			names = append(names, spellings(s.groupField, value)...)
		}
	}
	slices.Sort(names)
	return names, nil
}

// namesakes returns the groups that have the names: all of them if they are few, and otherwise two for each name, which is
// enough to show that it is ambiguous.
func (s *session) namesakes(names []string) ([]*ldap.Entry, error) {
	groups, err := s.searchGroups(s.groupField, names)
	if !errors.Is(err, errSizeLimit) && !errors.Is(err, errTooManyGroups) {
		return groups, err
	}
	if len(names) == 1 {
		return s.search(s.groupBase, ldap.ScopeWholeSubtree, s.groupClass, equals(s.groupField, names[0]), 2, s.groupAttributes())
	}
	if groups, err = s.namesakes(names[:len(names)/2]); err != nil {
		return nil, err
	}
	more, err := s.namesakes(names[len(names)/2:])
	return append(groups, more...), err
}

// groupsOf returns the groups of a user. It searches nested memberships level by level.
func (s *session) groupsOf(found *ldap.Entry, user string) (groups []*ldap.Entry, err error) {
	seen := map[string]bool{}
	level, shortNames := []*ldap.Entry{found}, []string{user}
	for depth := 1; ; depth++ {
		if level, err = s.parents(level, shortNames); err != nil {
			return nil, err
		}
		level = unseen(level, seen)
		groups, shortNames = append(groups, level...), valuesOf(level, s.groupField)
		switch {
		case len(groups) > maxGroups:
			return nil, errTooManyGroups
		case len(level) == 0 || !s.nested:
			return groups, nil
		case depth > maxNesting:
			return nil, fmt.Errorf("the user's groups are nested more than %d levels deep", maxNesting)
		}
	}
}

// parents returns the groups that directly contain any of the members.
func (s *session) parents(members []*ldap.Entry, shortNames []string) ([]*ldap.Entry, error) {
	switch s.method {
	case "SEARCHUSR":
		return s.readGroups(valuesOf(members, s.memberField))
	case "SRCHGRPSN":
		return s.searchGroups(s.memberField, shortNames)
	}
	var dns []string
	for _, member := range members {
		dns = append(dns, member.DN)
	}
	return s.searchGroups(s.memberField, dns)
}

func (s *session) groupAttributes() []string { return s.attributes(cmp.Or(s.groupField, noAttributes)) }

// searchGroups returns the groups whose attribute has any of the values.
func (s *session) searchGroups(attribute string, values []string) (groups []*ldap.Entry, err error) {
	for batch := range slices.Chunk(values, maxFilterTerms) {
		var terms strings.Builder
		for _, value := range batch {
			terms.WriteString(equals(attribute, value))
		}
		found, err := s.search(s.groupBase, ldap.ScopeWholeSubtree, s.groupClass, "(|"+terms.String()+")", maxGroups+1, s.groupAttributes())
		if err != nil {
			return nil, err
		}
		if len(found) > maxGroups {
			return nil, errTooManyGroups
		}
		groups = append(groups, found...)
	}
	return groups, nil
}

func (s *session) readGroups(dns []string) (groups []*ldap.Entry, err error) {
	slices.Sort(dns)
	if dns = slices.Compact(dns); len(dns) > maxGroups {
		return nil, errTooManyGroups
	}
	for _, dn := range dns {
		found, err := s.search(dn, ldap.ScopeBaseObject, "top", "", 1, s.groupAttributes())
		if err != nil {
			return nil, err
		}
		groups = append(groups, found...)
	}
	return groups, nil
}

// unseen drops the entries that are in seen, and adds the others to it.
func unseen(entries []*ldap.Entry, seen map[string]bool) (fresh []*ldap.Entry) {
	for _, e := range entries {
		if !seen[e.DN] {
			seen[e.DN], fresh = true, append(fresh, e)
		}
	}
	return fresh
}

func valuesOf(entries []*ldap.Entry, attribute string) (values []string) {
	for _, e := range entries {
		values = append(values, e.GetEqualFoldAttributeValues(attribute)...)
	}
	return values
}
