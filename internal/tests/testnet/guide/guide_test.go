package guide

import (
	"strings"
	"testing"
)

func TestNoBlockHidesACommand(t *testing.T) {
	for page, want := range map[string]string{
		"Run:\n\n    qmgrd status\n":             "needs a fence",
		"- Run:\n  '''sh\n  qmgrd status\n  '''": "needs a fence",
		"'''sh\nqmgrd status":                    "does not end",
		"'''\nls\n'''":                           "unknown language",
		"'''bash\nls\n'''":                       "unknown language",
		"'''ini\nqmgrd status\n'''":              "neither sh nor mqsc",
		"'''listing\nDEFINE QLOCAL(A)\n'''":      "neither sh nor mqsc",
		"'''sh\nls\n'''\n'''text\n$ ls\n'''":     "neither sh nor mqsc",
		"'''text\nhello\n'''":                    "follows no command",
		"'''syntax\nqmgrd status QM1\n'''":       "no <placeholder>",
		"'''sh skip=yes\nls\n'''":                "unknown option",
		"'''sh needs=time\nls\n'''":              "no command justifies",
		"'''sh needs=systemd\nqmgrd status\n'''": "no command justifies",
		"'''sh needs=container\ndocker ps\n'''\n# Next\n'''sh needs=container\nls\n'''": "no command justifies",
	} {
		if _, err := Parse("page", strings.ReplaceAll(page, "'''", "```")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", page, err, want)
		}
	}
}
