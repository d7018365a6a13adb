package branches

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// namedSpared is how many spared branches a remedy names.
const namedSpared = 5

var (
	wordOfName = regexp.MustCompile(`[\pL\pN]+`)
	serialWord = regexp.MustCompile(`\d|^[[:xdigit:]]+$`)
)

// nameForm is what most names of a leak have in common, as cart.1.total and cart.2.total do.
type nameForm struct {
	punctuation string
	words       []wordForm
}

// wordForm admits any word if it is zero.
type wordForm struct {
	text   string
	serial bool
}

func punctuationOf(name string) string { return wordOfName.ReplaceAllLiteralString(name, "w") }

// majority returns the text that more than half of a list are, or "".
func majority(texts []string) string {
	counts := map[string]int{}
	for _, text := range texts {
		if counts[text]++; 2*counts[text] > len(texts) {
			return text
		}
	}
	return ""
}

// usualForm returns nil if the names have none.
func usualForm(list []pubsub.MatchedBranch) *nameForm {
	all := make([]string, len(list))
	for i, b := range list {
		all[i] = punctuationOf(b.Topic)
	}
	form := nameForm{punctuation: majority(all)}
	if form.punctuation == "" {
		return nil
	}
	columns := make([][]string, strings.Count(form.punctuation, "w"))
	for i, b := range list {
		if all[i] == form.punctuation {
			for at, word := range wordOfName.FindAllString(b.Topic, -1) {
				columns[at] = append(columns[at], word)
			}
		}
	}
	for _, column := range columns {
		word, count := wordForm{text: majority(column)}, len(column)
		word.serial = 10*len(slices.DeleteFunc(column, serialWord.MatchString)) <= count // random names can lack a digit by chance
		form.words = append(form.words, word)
	}
	return &form
}

func (f *nameForm) admits(name string) bool {
	return punctuationOf(name) == f.punctuation && slices.EqualFunc(f.words, wordOfName.FindAllString(name, -1),
		func(want wordForm, word string) bool {
			if want.serial {
				return serialWord.MatchString(word)
			}
			return want.text == "" || want.text == word
		})
}

// spareOddNames leaves out the branches whose names differ in form from most, because they are probably not part of the leak.
// The note names them.
func spareOddNames(list []pubsub.MatchedBranch) (alike []pubsub.MatchedBranch, note string) {
	form := usualForm(list)
	var odd []string
	for _, b := range list {
		if form == nil || form.admits(b.Topic) {
			alike = append(alike, b)
		} else {
			odd = append(odd, "'"+shorten(b.Topic, maxPatternWidth)+"'")
		}
	}
	if len(odd) == 0 {
		return alike, ""
	}
	slices.Sort(odd)
	names := strings.Join(odd[:min(len(odd), namedSpared)], ", ")
	if more := len(odd) - namedSpared; more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	return alike, fmt.Sprintf(" It spares names of another form than most: %s.", names)
}
