package mqsc

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// keywordHelp gives the syntax and meaning of an attribute for each object that has it, or "" if none has.
func keywordHelp(word string) string {
	var texts []string
	objects := map[string][]string{} // by text
	for _, k := range attr.Kinds() {
		s, _ := attr.SchemaOf(k)
		for i := range s.Attrs {
			a := &s.Attrs[i]
			if a.Name != word && a.Neg != word && !slices.Contains(a.Syn, word) {
				continue
			}
			if meaning, _ := attr.Meaning(k, a); meaning != "" {
				text := "    " + syntaxOf(&keyword{name: a.Name, row: a, flag: a.Type == attr.TFlag}) + "\n    " + meaning + "\n"
				if objects[text] == nil {
					texts = append(texts, text)
				}
				objects[text] = append(objects[text], string(k))
			}
		}
	}
	if len(texts) == 0 {
		return ""
	}
	help := messageLine(attr.Message{ID: formID}) + "\n"
	for _, text := range texts {
		help += "\n  " + strings.Join(objects[text], ", ") + "\n" + text
	}
	return help
}
