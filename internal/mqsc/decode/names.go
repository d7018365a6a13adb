package decode

import (
	_ "embed"
	"strconv"
	"strings"
	"sync"
)

//go:generate sh -c "grep -E '^MQ(IAMO|IAMO64|CAMO|EVO|QDT|US|CFOP)_' ../../mqi/constants.tsv | grep -Ev '_(FIRST|LAST_USED)[[:space:]]' >constants.tsv"

//go:embed constants.tsv
var constants string

type nameKey struct {
	prefix string
	value  int32
}

// ownNames has the constants that only this package shows by name. mqi.Name has the others.
var ownNames = sync.OnceValue(func() map[nameKey]string {
	names := map[nameKey]string{}
	for line := range strings.Lines(constants) {
		columns := strings.Fields(line)
		prefix, _, _ := strings.Cut(columns[0], "_")
		value, _ := strconv.ParseInt(columns[1], 0, 32)
		if key := (nameKey{prefix, int32(value)}); names[key] == "" {
			names[key] = columns[0]
		}
	}
	return names
})
