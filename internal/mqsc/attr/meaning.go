package attr

import (
	_ "embed"
	"slices"
	"strings"
	"sync"
)

//go:embed tables/meanings.tsv
var meaningsFile string

// meanings maps an object and a keyword to a sentence.
var meanings = sync.OnceValue(func() map[[2]string]string {
	table, objects := map[[2]string]string{}, []string(nil)
	for line := range strings.Lines(meaningsFile) {
		keyword, sentence, isRow := strings.Cut(strings.TrimSpace(line), "\t")
		if !isRow && strings.HasPrefix(keyword, "[") {
			objects = strings.Fields(strings.Trim(keyword, "[]"))
		}
		for i := 0; isRow && i < len(objects); i++ {
			table[[2]string{objects[i], keyword}] = sentence
		}
	}
	return table
})

// StoredOnly is the meaning of an attribute that has an effect for other objects, but none for this one.
const StoredOnly = "Stored only."

// borrows names the object whose meanings apply to another that has no row of its own.
var borrows = map[string]string{"QLOCAL": "QUEUE", "QMODEL": "QUEUE", "QALIAS": "QUEUE", "QREMOTE": "QUEUE", "QCLUSTER": "QUEUE",
	"QSTATUS": "QUEUE", "CHSTATUS": "CHANNEL", "CLUSQMGR": "CHANNEL", "LSSTATUS": "LISTENER", "SVSTATUS": "SERVICE",
	"TPSTATUS": "TOPIC", "TCLUSTER": "TOPIC", "SBSTATUS": "SUB"}

// For these objects, an attribute's Doc is its meaning. For others it only explains the value.
var explainedByDoc = []string{"AGGRPOL", "AGGRSTATUS", "ESQL", "FLOW", "FLSTATUS", "FNODE", "FWIRE", "GROUP"}

// Meaning says in one sentence what an attribute means, or returns "". It tries the rows of the kind, of its object, of the
// object that it borrows from, and of all objects. fromDoc reports that the sentence is a.Doc.
func Meaning(k Kind, a *Attr) (sentence string, fromDoc bool) {
	object, _, _ := strings.Cut(strings.ReplaceAll(string(k), "(", " "), " ")
	for _, o := range []string{string(k), object, borrows[object], "*"} {
		if s := meanings()[[2]string{o, a.Name}]; s != "" {
			return s, false
		}
	}
	if a.Doc == "" || !slices.Contains(explainedByDoc, object) {
		return "", false
	}
	return strings.ToUpper(a.Doc[:1]) + a.Doc[1:] + ".", true
}
