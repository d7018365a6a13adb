// Package statement turns definitions, and the differences between them, into MQSC commands. Exports, the plans of qmgrd apply and
// of an undo, and the remedies for topics are printed with it.
package statement

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// Statement is one command. Its text names the passwords among Items in a comment, and never has their values.
type Statement struct {
	Verb    string
	Kind    attr.Kind
	Name    string
	Items   []attr.Item
	Replace bool
}

// Option returns a keyword with a word or a number, which every verb prints without quotes.
func Option(keyword, word string) attr.Item {
	return attr.Item{Key: keyword, Val: word, Attr: &attr.Attr{Name: keyword, Type: attr.TEnum, Define: attr.Yes, Alter: attr.Yes}}
}

// flag returns a keyword that has no value.
func flag(keyword string) attr.Item {
	it := Option(keyword, "YES")
	it.Attr.Type = attr.TFlag
	return it
}

// Write prints the command, with a line for each attribute unless oneLine is set.
func (s Statement) Write(w io.Writer, oneLine bool) error {
	if s.Kind == "ESQL" && s.Verb == "DEFINE" {
		return s.writeESQL(w)
	}
	return mqsc.FormatDefine(w, s.Kind, s.Name, s.Items, mqsc.FormatOptions{Verb: s.Verb, Replace: s.Replace, OneLine: oneLine})
}

// writeESQL prints the source inline, line by line, so that the script needs no other file.
func (s Statement) writeESQL(w io.Writer) error {
	text, err := mqsc.UnescapeSource(s.value("SOURCE"))
	if err != nil {
		return err
	}
	if esql.CheckForm(text) != nil { // it was stored up to 0.9.0, and DEFINE ESQL would refuse it
		text = []byte(textfile.DecodeLegacy(text))
	}
	_, err = fmt.Fprintf(w, "DEFINE ESQL(%s) SRCFILE(%s) DESCR(%s) REPLACE SOURCE('-\n%s')\n", mqsc.Quote(s.Name, nil),
		mqsc.Quote(s.value("SRCFILE"), nil), mqsc.Quote(s.value("DESCR"), nil), cmp.Or(strings.Join(mqsc.SourceLines(text), "-\n"), " "))
	return err
}

func (s Statement) value(keyword string) string {
	if i := slices.IndexFunc(s.Items, func(it attr.Item) bool { return it.Key == keyword }); i >= 0 {
		return s.Items[i].Val
	}
	return ""
}

// String returns the command without a final line end. Only ESQL and comments take further lines.
func (s Statement) String() string {
	var text strings.Builder
	if err := s.Write(&text, true); err != nil {
		return "* " + textfile.Escape(err.Error())
	}
	return strings.TrimSuffix(text.String(), "\n")
}

// Command parses the printed text and adds the passwords, so that what runs is what was shown. inGroup is mqsc.RunOptions.InGroup.
func (s Statement) Command(inGroup bool) (*attr.Command, error) {
	text := s.String()
	for _, it := range s.Items {
		if it.Attr != nil && it.Attr.Hidden {
			text += " " + it.Key + "(" + mqsc.Quote(it.Val, it.Attr) + ")"
		}
	}
	var join mqsc.Joiner
	var sources []*mqsc.Source
	for line := range strings.SplitSeq(text, "\n") {
		sources = append(sources, join.Add(line).Commands...)
	}
	if len(sources) != 1 {
		return nil, errors.New("MQSC cannot express this definition")
	}
	c, syntax := mqsc.ParseSource(sources[0])
	switch {
	case syntax == nil:
		return c, nil
	case syntax.InGroup != nil && inGroup:
		return syntax.InGroup, nil
	case mqsc.MentionsPassword(text):
		return nil, errors.New(syntax.ID + ": MQSC cannot express this definition")
	}
	return nil, syntax
}

// Exact reports whether the text is printable, and MQSC reads exactly the statement's name from it.
func (s Statement) Exact() bool {
	c, err := s.Command(false)
	return err == nil && c.Name == s.Name && textfile.Escape(s.Name) == s.Name
}
