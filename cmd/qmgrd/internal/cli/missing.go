package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
)

// withOtherCase corrects the text of an error for a queue manager that does not exist, if one differs from it only in case.
func withOtherCase(text string, err error) string {
	missing, isMissing := errors.AsType[*qmdir.NoSuchError](err)
	if !isMissing {
		return text
	}
	names, _ := paths.List(missing.Dir) // they are only a hint
	i := slices.IndexFunc(names, func(name string) bool { return name != missing.Name && strings.EqualFold(name, missing.Name) })
	if i < 0 {
		return text
	}
	prefix, _, _ := strings.Cut(text, missing.Error()) // without any other advice
	return fmt.Sprintf("%s%v; names are case-sensitive: did you mean %s?", prefix, missing, names[i])
}
