package graph

import "github.com/qmgrd/qmgrd/internal/base/lazy"

// shortened matches a name that the import has cut to 48 characters, of which the last are a checksum.
var shortened = lazy.Regexp(`^.{39}_[0-9a-f]{8}$`)

// IsShortened reports whether a flow or node needs its DESCR to be recognized.
func IsShortened(name string) bool { return len(name) == 48 && shortened().MatchString(name) }

// Title names a flow or node in a message.
func Title(name, descr string) string {
	if descr == "" || !IsShortened(name) {
		return name
	}
	return name + " (" + descr + ")"
}
