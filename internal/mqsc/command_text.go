package mqsc

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// CommandText writes a command as one line of MQSC. The Text of a command from FromJSON is only for error messages.
func CommandText(c *attr.Command) string {
	words := []string{c.Verb, c.Object}
	if c.HasName {
		words[1] += "(" + quoteText(c.Name) + ")"
	}
	for _, p := range c.Params {
		at := len(words)
		if p.Key == kindKey[c.Object].key {
			at = 2 // the type must follow the name
		}
		words = slices.Insert(words, at, paramText(p))
	}
	if f := c.Where; f != nil {
		words = append(words, "WHERE("+f.Key+" "+f.Op+" "+Quote(f.Val, f.Attr)+")")
	}
	return strings.Join(words, " ")
}

func paramText(p attr.Param) string {
	if !p.HasValue {
		return p.Key
	}
	return formatItem(&attr.Item{Key: p.Key, Val: p.Val, Attr: p.Attr})
}
