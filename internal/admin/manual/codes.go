package manual

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// Code is what a reason code or a message identifier means.
type Code struct {
	Title string `json:"title"`
	Facts []Fact `json:"facts,omitempty"`

	word string // as Search finds it
}

// Fact is a statement about a code, such as its remedy.
type Fact struct {
	Label string `json:"label"`
	Text  string `json:"text"`
}

// Code explains a reason code, given by its decimal or hexadecimal number or its name, or an AMQ identifier with or without its
// last letter. It returns nil for anything else.
func (m *Manual) Code(word string) *Code {
	word = strings.ToUpper(word)
	if strings.HasPrefix(word, "AMQ") {
		return m.message(strings.TrimRight(word, "IWEST"))
	}
	number, named := mqi.ReasonNumber(word)
	if !named {
		digits, base := word, 10
		if hex, isHex := strings.CutPrefix(word, "0X"); isHex {
			digits, base = hex, 16
		}
		n, err := strconv.ParseInt(digits, base, 32)
		if number = int32(n); err != nil {
			return nil
		}
	}
	names := mqi.ReasonNames(number)
	if len(names) == 0 {
		return nil
	}
	c := &Code{Title: fmt.Sprint(number, " ", strings.Join(names, ", ")), word: fmt.Sprint(number)}
	c.Facts = append(m.factsOf(c.word, "reference/reasons#a-call-fails"), toolsFor(number)...)
	return c
}

// toolsFor says where an administrator finds the cause of a refusal.
func toolsFor(reason int32) (facts []Fact) {
	if discard.OfCode(reason) != discard.CallFailed {
		facts = append(facts, Fact{"To see why", "qmgrd top QM shows recent refusals; " +
			"qmgrd explain QM QUEUE --user USER says why a put fails"})
	}
	if mqi.RC(reason) == mqi.MQRC_NOT_AUTHORIZED {
		facts = append(facts, Fact{"Log", "QM/errors/AMQERR01.LOG in the data directory " +
			"($QMGRD_DATA, else /var/lib/qmgrd or ~/.local/state/qmgrd)"})
	}
	return facts
}

// message has the text of an MQSC reply, the explanation of an entry in the error log, or both.
func (m *Manual) message(id string) *Code {
	c := &Code{Title: id, word: strings.ToLower(id)}
	replies := attr.MessageIDs()
	reply := slices.IndexFunc(replies, func(known string) bool { return strings.TrimRight(known, "IWEST") == id })
	if reply >= 0 {
		template, _ := attr.MessageTemplate(replies[reply])
		c.Title = replies[reply] + ": " + template
	}
	if notice, logged := obs.Explain(id); logged {
		c.Facts = []Fact{{"Meaning", notice.Explanation}, {"Action", notice.Action}}
	} else if reply < 0 {
		return nil
	}
	c.Facts = append(c.Facts, m.factsOf(c.word, "troubleshooting")...)
	return c
}

// factsOf returns the cells of those rows in the tables of a page whose first cell has a word.
func (m *Manual) factsOf(word, name string) (facts []Fact) {
	page, found := m.Page(name)
	if !found {
		return nil
	}
	for _, table := range page.Blocks {
		if table.Tag != "table" || len(table.Children) == 0 {
			continue
		}
		headings := cellsOf(table.Children[0])
		for _, row := range table.Children[1:] {
			cells := cellsOf(row)
			if len(cells) == 0 || len(cells) > len(headings) || indexWord(lowerASCII(cells[0]), word) < 0 {
				continue
			}
			for j, cell := range cells {
				if j > 0 || headings[0] == "Symptom" {
					facts = append(facts, Fact{headings[j], cell})
				}
			}
		}
	}
	return facts
}
