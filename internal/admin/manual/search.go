package manual

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"
)

// Limits of a search.
const (
	MaxQuery = 200 // bytes
	MaxHits  = 40

	excerptBefore, excerptLength = 50, 150 // bytes
)

// Results are what a search finds.
type Results struct {
	Code  *Code `json:"code,omitempty"`
	Hits  []Hit `json:"hits"`  // the best first
	Total int   `json:"total"` // of which Hits has at most MaxHits
}

// Hit is a section that has all the words.
type Hit struct {
	Name    string `json:"name"` // for Manual.Page
	Title   string `json:"title"`
	Excerpt string `json:"excerpt"`

	score int
}

// section is the text below one heading.
type section struct {
	name, pageTitle, heading string
	lines                    []string // one for each paragraph, row of a table and line of code
}

func (m *Manual) readSections() (list []section) {
	for _, name := range m.Names() {
		page, found := m.Page(name)
		if !found {
			continue
		}
		list = append(list, section{name: name, pageTitle: page.Title})
		for _, n := range page.Blocks {
			if n.level() > 0 {
				list = append(list, section{name: name + "#" + n.ID, pageTitle: page.Title, heading: n.plain()})
			} else {
				last := &list[len(list)-1]
				last.lines = appendLines(last.lines, n)
			}
		}
	}
	return list
}

func appendLines(lines []string, n Node) []string {
	switch n.Tag {
	case "p":
		return append(lines, n.plain())
	case "pre":
		return append(lines, strings.Split(n.Text, "\n")...)
	case "tr":
		return append(lines, strings.Join(slices.DeleteFunc(cellsOf(n), func(cell string) bool { return cell == "" }), " | "))
	}
	for _, child := range n.Children {
		lines = appendLines(lines, child)
	}
	return lines
}

func cellsOf(row Node) (cells []string) {
	for _, cell := range row.Children {
		cells = append(cells, cell.plain())
	}
	return cells
}

// Search finds the sections in which each word of a query begins a word, in any case. It reads the first MaxQuery bytes.
// If the query is a reason code or a message identifier, the results also say what that means.
func (m *Manual) Search(query string) *Results {
	query = strings.TrimSpace(query[:min(len(query), MaxQuery)])
	r := &Results{Code: m.Code(query), Hits: []Hit{}}
	words := slices.Compact(slices.Sorted(strings.FieldsSeq(lowerASCII(query))))
	if r.Code != nil {
		words = []string{r.Code.word}
	}
	if len(words) == 0 {
		return r
	}
	for _, s := range m.sections() {
		if hit, found := s.match(words, r.Code != nil); found {
			r.Hits = append(r.Hits, hit)
		}
	}
	slices.SortStableFunc(r.Hits, func(a, b Hit) int { return cmp.Compare(b.score, a.score) })
	r.Total, r.Hits = len(r.Hits), r.Hits[:min(len(r.Hits), MaxHits)]
	return r
}

// What a word is worth, by where it is.
const (
	inHeading   = 12
	inPageTitle = 4
	inLine      = 1 // for each of maxCounted lines
	maxCounted  = 6
	together    = 5 // for one line with all the words
	inGuide     = 2
	inRemedies  = 3 // for a section on troubleshooting
)

func (s *section) match(words []string, isCode bool) (hit Hit, found bool) {
	hit = Hit{Name: s.name, Title: strings.TrimSuffix(s.pageTitle+": "+s.heading, ": ")}
	heading, pageTitle := lowerASCII(cmp.Or(s.heading, s.pageTitle)), lowerASCII(s.pageTitle)
	counts, most := make([]int, len(words)), 0
	for _, line := range s.lines {
		if isCode && (strings.Contains(line, "qmgrd help ") || strings.HasPrefix(line, "? ")) { // the code is only an example there
			continue
		}
		lower, present, first := lowerASCII(line), 0, len(line)
		for i, word := range words {
			if at := indexWord(lower, word); at >= 0 {
				counts[i]++
				present, first = present+1, min(first, at)
			}
		}
		if present > most {
			most, hit.Excerpt = present, excerpt(line, first)
		}
	}
	own := most > 0 // the page's title alone would match all its sections
	for i, word := range words {
		score := inLine * min(counts[i], maxCounted)
		if indexWord(heading, word) >= 0 {
			score, own = score+inHeading, true
		} else if indexWord(pageTitle, word) >= 0 {
			score += inPageTitle
		}
		if score == 0 {
			return hit, false
		}
		hit.score += score
	}
	if most == len(words) {
		hit.score += together
	}
	if !strings.Contains(s.name, "/") {
		hit.score += inGuide
	}
	if strings.Contains(s.name, "troubleshooting") || strings.HasSuffix(s.name, "#what-can-go-wrong") {
		hit.score += inRemedies
	}
	if most == 0 && len(s.lines) > 0 {
		hit.Excerpt = excerpt(s.lines[0], 0)
	}
	return hit, own
}

// lowerASCII keeps the length of a text, so that positions in the result apply to it.
func lowerASCII(text string) string {
	lower := []byte(text)
	for i, c := range lower {
		if 'A' <= c && c <= 'Z' {
			lower[i] += 'a' - 'A'
		}
	}
	return string(lower)
}

// indexWord returns where word begins a word of the text, or -1. A word that ends with a digit does not match a longer number.
func indexWord(text, word string) int {
	isDigit := func(s string, i int) bool { return i < len(s) && '0' <= s[i] && s[i] <= '9' }
	for from := 0; ; from++ {
		i := strings.Index(text[from:], word)
		if i < 0 {
			return -1
		}
		from += i
		before, _ := utf8.DecodeLastRuneInString(text[:from])
		if (!isWordRune(before) || before == '_') && !(isDigit(word, len(word)-1) && isDigit(text, from+len(word))) {
			return from
		}
	}
}

// excerpt returns the words of a line around a position.
func excerpt(line string, at int) string {
	if len(line) > excerptLength && at > excerptBefore {
		if blank := strings.IndexByte(line[at-excerptBefore:at], ' '); blank >= 0 {
			line = "…" + line[at-excerptBefore+blank:]
		}
	}
	if len(line) > excerptLength {
		if blank := strings.LastIndexByte(line[:excerptLength], ' '); blank > 0 {
			line = line[:blank] + " …"
		}
	}
	return strings.TrimSpace(line)
}
