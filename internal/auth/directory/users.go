package directory

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/go-ldap/ldap/v3"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// equals is the only way in which a value enters a filter.
func equals(attribute, value string) string {
	return "(" + attribute + "=" + ldap.EscapeFilter(value) + ")"
}

// canonical removes the differences of case, and in a DN those of spacing and escaping.
func canonical(name string) string {
	if dn, err := ldap.ParseDN(name); err == nil && len(dn.RDNs) > 0 {
		for _, rdn := range dn.RDNs {
			for _, a := range rdn.Attributes {
				a.Value = strings.ToLower(a.Value) // before String escapes what is not ASCII
			}
		}
		name = dn.String()
	}
	return strings.ToLower(name)
}

// IsFullDN reports whether a name is a DN of more than one level.
func IsFullDN(name string) bool {
	dn, err := ldap.ParseDN(name)
	return err == nil && len(dn.RDNs) > 1
}

// within reports whether name is a DN at or below base.
func within(base, name string) bool {
	parent, _ := ldap.ParseDN(base) // checked by ParseConfig
	dn, err := ldap.ParseDN(name)
	return err == nil && len(dn.RDNs) > 1 && (parent.AncestorOfFold(dn) || parent.EqualFold(dn))
}

// loginFilter matches a plain name or attribute=value.
func (c *Config) loginFilter(login string) string {
	if attribute, value, ok := strings.Cut(login, "="); ok && attributeName().MatchString(attribute) {
		return equals(attribute, value)
	}
	return equals(c.userField, login)
}

// attributes lists what a search must return.
func (c *Config) attributes(names ...string) []string {
	if c.method == "SEARCHUSR" {
		return append(names, c.memberField)
	}
	return names
}

func (s *session) searchUsers(base string, scope int, filter string) ([]*ldap.Entry, error) {
	return s.search(base, scope, s.userClass, filter, 2, s.attributes(slices.Concat([]string{s.shortField, s.userField}, passwordStamps, entryStamps, loginStamps, accountAttributes)...))
}

func (s *session) findLogin(login string) (*ldap.Entry, error) {
	if within(s.userBase, login) {
		found, err := s.searchUsers(login, ldap.ScopeBaseObject, "")
		if err == nil && len(found) == 0 {
			err = s.checkBase()
		}
		return s.only(found, err)
	}
	return s.findUser(s.loginFilter(login))
}

// checkBase fails on a server that does not have BASEDNU.
func (s *session) checkBase() error {
	_, err := s.searchUsers(s.userBase, ldap.ScopeWholeSubtree, equals(s.shortField, auth.UnknownUser))
	return err
}

// The attributes that show a change of the password, of the whole entry, and that logins change the entry too.
var (
	passwordStamps = []string{"pwdChangedTime", "pwdLastSet"}
	entryStamps    = []string{"entryCSN", "modifyTimestamp"}
	loginStamps    = []string{"pwdLastSuccess", "authTimestamp", "lastLoginTime"}
)

// stampOf returns a value that changes when the directory stops accepting the user's password.
func (s *session) stampOf(user *ldap.Entry) string {
	return strings.Join([]string{passwordStamp(user), refusedState(user, s.now), user.GetEqualFoldAttributeValue(workstations)}, "/")
}

// passwordStamp returns a value that changes with the user's password, but not with a login.
func passwordStamp(user *ldap.Entry) string {
	first := func(attributes []string) (value string) {
		for _, name := range attributes {
			value = cmp.Or(value, user.GetEqualFoldAttributeValue(name))
		}
		return value
	}
	if stamp := first(passwordStamps); stamp != "" || first(loginStamps) != "" {
		return stamp
	}
	return first(entryStamps)
}

func (s *session) findUser(filter string) (*ldap.Entry, error) {
	return s.only(s.searchUsers(s.userBase, ldap.ScopeWholeSubtree, filter))
}

func (s *session) only(found []*ldap.Entry, err error) (*ldap.Entry, error) {
	switch {
	case err != nil:
		return nil, err
	case len(found) == 0:
		return nil, fmt.Errorf("%w of class %s below BASEDNU(%s)", auth.ErrNoEntry, s.userClass, s.userBase)
	case len(found) > 1:
		return nil, fmt.Errorf("the name matches both %q and %q", found[0].DN, found[1].DN)
	}
	return found[0], nil
}

// shortName returns the SHORTUSR of an entry, which must have exactly one.
func (s *session) shortName(entry *ldap.Entry) (string, error) {
	values := entry.GetEqualFoldAttributeValues(s.shortField)
	if len(values) != 1 {
		return "", fmt.Errorf("%q has %d values of SHORTUSR(%s), and needs one", entry.DN, len(values), s.shortField)
	}
	return values[0], nil
}

// userName returns the SHORTUSR of an entry, which must identify it.
func (s *session) userName(entry *ldap.Entry) (string, error) {
	name, err := s.shortName(entry)
	if err != nil {
		return "", err
	}
	if _, err := s.findUser(equals(s.shortField, name)); err != nil {
		return "", fmt.Errorf("SHORTUSR(%s): %w", s.shortField, err)
	}
	return name, nil
}

// describe collects the names under which authority records can refer to a user.
func (s *session) describe(found *ldap.Entry, user string) (auth.Entry, error) {
	entry := auth.Entry{User: user, DN: found.DN, Stamp: s.stampOf(found), Closed: stateOf(found, closedRules, s.now)}
	if s.method == "OS" {
		return entry, nil
	}
	principals, err := s.principalNames(found, user)
	if err != nil {
		return auth.Entry{}, err
	}
	groups, err := s.groupNames(found, user)
	if err != nil {
		return auth.Entry{}, err
	}
	for _, name := range principals {
		entry.Names = append(entry.Names, auth.DirectoryEntity(auth.Principal, canonical(name)))
	}
	for _, name := range groups {
		entry.Names = append(entry.Names, auth.DirectoryEntity(auth.Group, canonical(name)))
	}
	return entry, nil
}

// principalNames returns the DN, and each short name that belongs to this user alone.
func (s *session) principalNames(found *ldap.Entry, user string) ([]string, error) {
	names := append(spellings(s.shortField, user), found.DN)
	for _, value := range found.GetEqualFoldAttributeValues(s.userField) {
		if value == user {
			names = append(names, spellings(s.userField, value)...)
			continue
		}
		owners, err := s.searchUsers(s.userBase, ldap.ScopeWholeSubtree, "(|"+equals(s.userField, value)+equals(s.shortField, value)+")")
		if err != nil {
			return nil, err
		}
		if len(owners) == 1 {
			names = append(names, spellings(s.userField, value)...)
		}
	}
	return names, nil
}

// spellings returns "attribute=value" and the bare value. The latter is left out if it could pass for another entry's
// DN, or for the administrators' group, which has authority records from the start.
func spellings(attribute, value string) []string {
	qualified := attribute + "=" + ldap.EscapeDN(value)
	if strings.Contains(value, "=") || canonical(value) == auth.AdminGroup {
		return []string{qualified}
	}
	return []string{qualified, value}
}
