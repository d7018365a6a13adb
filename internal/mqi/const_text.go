package mqi

import (
	_ "embed" // for constants.tsv
	"strings"
	"sync"
)

//go:embed constants.tsv
var constantsTable string

var constantTexts = sync.OnceValue(func() map[string]string {
	texts := map[string]string{}
	for line := range strings.Lines(constantsTable) {
		if name, text, ok := strings.Cut(strings.TrimRight(line, "\r\n"), "\t"); ok {
			texts[name] = text
		}
	}
	return texts
})

// ConstantText returns the value of an MQ constant as constants.tsv writes it: a decimal number or a quoted string.
func ConstantText(name string) (string, bool) {
	text, ok := constantTexts()[name]
	return text, ok
}

// ConstantsTable returns the text of constants.tsv.
func ConstantsTable() string { return constantsTable }
