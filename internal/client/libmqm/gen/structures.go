package main

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

type structure struct {
	name, description string
	fields            []field
	align             int
	lengths           []int // by version, from 1
}

type kind int

const (
	integer kind = iota
	characters
	octets
	pointer
	nested
)

type field struct {
	name      string
	cType     string
	dimension string // what follows the name in C, such as [4]
	kind      kind
	width     int // of one element
	count     int // of elements; 0 if the field is no array
	offset    int
	since     int // the version that added it

	initial string // as the table writes it

	// The initial value is one of these, by kind.
	numbers []int
	text    string // NULs fill the rest
	inner   *structure
}

func (f field) size() int { return f.width * max(f.count, 1) }

func (s *structure) size() int { return s.lengths[len(s.lengths)-1] }

// padding returns the number of unused bytes after field i.
func (s *structure) padding(i int) int {
	next := s.size()
	if i+1 < len(s.fields) {
		next = s.fields[i+1].offset
	}
	return next - s.fields[i].offset - s.fields[i].size()
}

func (m *model) structure(name string) *structure {
	for _, s := range m.structures {
		if s.name == name {
			return s
		}
	}
	return nil
}

func (m *model) addStructures(table string) error {
	var s *structure
	for _, row := range rows(table, "\t") {
		switch {
		case row[0] != "" && len(row) >= 2 && len(row) <= 4:
			s = &structure{name: row[0], description: row[1]}
			if err := m.addImpliedFields(s, row[2:]); err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
			m.structures = append(m.structures, s)
		case row[0] == "" && s != nil && (len(row) == 4 || len(row) == 5):
			if err := m.addField(s, row[1], row[2], row[3], strings.Join(row[4:], "")); err != nil {
				return fmt.Errorf("%s.%s: %w", s.name, row[1], err)
			}
		default:
			return fmt.Errorf("%q is neither a structure nor a field", row)
		}
	}
	return nil
}

// addImpliedFields takes the optional columns of a structure's line: its initial version, and the structure that it copies.
func (m *model) addImpliedFields(s *structure, columns []string) error {
	if len(columns) == 0 {
		return nil
	}
	base := s
	if len(columns) > 1 {
		if base = m.structure(columns[1]); base == nil {
			return fmt.Errorf("unknown structure %s", columns[1])
		}
	}
	if err := cmp.Or(m.addField(s, "StrucId", "MQCHAR4", "1", base.name+"_STRUC_ID"),
		m.addField(s, "Version", "MQLONG", "1", base.name+"_VERSION_"+columns[0])); err != nil || base == s {
		return err
	}
	version := s.fields[1].numbers[0]
	s.align, s.lengths = base.align, slices.Clone(base.lengths[:version])
	s.fields = slices.DeleteFunc(append(s.fields, base.fields[2:]...), func(f field) bool { return f.since > version })
	return nil
}

// addField places a field at its natural alignment.
func (m *model) addField(s *structure, name, cType, since, initial string) error {
	f, err := m.newField(name, cType)
	if err != nil {
		return err
	}
	f.since, err = strconv.Atoi(since)
	if err != nil || f.since < max(len(s.lengths), 1) {
		return fmt.Errorf("version %s is out of order", since)
	}
	if err := m.initialize(&f, initial); err != nil {
		return err
	}
	align := f.width
	if f.kind == nested {
		align = f.inner.align
	}
	if n := len(s.fields); n > 0 {
		f.offset = roundUp(s.fields[n-1].offset+s.fields[n-1].size(), align)
	}
	s.fields = append(s.fields, f)
	s.align = max(s.align, align)
	s.lengths = append(s.lengths, make([]int, f.since-len(s.lengths))...)
	s.lengths[f.since-1] = roundUp(f.offset+f.size(), s.align)
	return nil
}

func roundUp(n, unit int) int { return (n + unit - 1) / unit * unit }

var (
	typeSyntax    = regexp.MustCompile(`^((MQCHAR|MQBYTE)(\d*)|\w+)(\[(\d+)\])?$`)
	integerWidths = map[string]int{"MQLONG": 4, "MQHOBJ": 4, "MQINT64": 8, "MQHMSG": 8}
)

func (m *model) newField(name, cType string) (field, error) {
	match := typeSyntax.FindStringSubmatch(cType)
	if match == nil {
		return field{}, fmt.Errorf("malformed type %s", cType)
	}
	f := field{name: name, cType: match[1], dimension: match[4], inner: m.structure(cType)}
	f.count, _ = strconv.Atoi(cmp.Or(match[3], match[5], "0"))
	switch {
	case match[2] == "MQCHAR":
		f.kind, f.width = characters, 1
	case match[2] == "MQBYTE":
		f.kind, f.width = octets, 1
	case integerWidths[f.cType] > 0:
		f.kind, f.width = integer, integerWidths[f.cType]
	case cType == "MQPTR" || strings.HasPrefix(cType, "PMQ"):
		f.kind, f.width = pointer, 8
	case f.inner != nil:
		f.kind, f.width = nested, f.inner.size()
	default:
		return f, fmt.Errorf("unknown type %s", cType)
	}
	return f, nil
}

func (m *model) initialize(f *field, initial string) (err error) {
	f.initial = initial
	switch {
	case f.kind == integer:
		f.numbers, err = m.numbers(cmp.Or(initial, "0"), max(f.count, 1))
	case initial == "":
	case f.kind == nested:
		f.inner, err = m.variant(f.inner, initial)
	case f.kind == characters:
		f.text, err = m.text(initial, f.size())
	default:
		err = fmt.Errorf("a field of type %s takes no initial value", f.cType)
	}
	return err
}

func (m *model) numbers(list string, count int) ([]int, error) {
	items := strings.Split(list, ",")
	if len(items) > count {
		return nil, fmt.Errorf("%s is too long", list)
	}
	numbers := make([]int, count)
	for i := range numbers {
		for term := range strings.SplitSeq(items[min(i, len(items)-1)], "+") {
			n, err := strconv.Atoi(term)
			if value, ok := m.constants[term].(int); ok {
				n = value
			} else if err != nil {
				return nil, fmt.Errorf("%s is not a number", term)
			}
			numbers[i] += n
		}
	}
	return numbers, nil
}

func (m *model) text(initial string, size int) (text string, err error) {
	switch value := m.constants[initial].(type) {
	case string:
		text = value
	case byte:
		text = string([]byte{value})
	default:
		if initial == "blanks" {
			return strings.Repeat(" ", size), nil
		}
		text, err = strconv.Unquote(initial)
	}
	if err != nil || len(text) > size {
		return "", fmt.Errorf("%s is not a string of up to %d characters", initial, size)
	}
	return text, nil
}

// variant returns a copy of s with other initial values, which are given as a list of Field=value.
func (m *model) variant(s *structure, changes string) (*structure, error) {
	v := *s
	v.fields = slices.Clone(s.fields)
	for change := range strings.SplitSeq(changes, ",") {
		name, initial, _ := strings.Cut(change, "=")
		i := slices.IndexFunc(v.fields, func(f field) bool { return f.name == name })
		if i < 0 {
			return nil, fmt.Errorf("%s has no field %s", s.name, name)
		}
		if err := m.initialize(&v.fields[i], initial); err != nil {
			return nil, err
		}
	}
	return &v, nil
}

// commas formats each item, and joins the results.
func commas[T any](items []T, format func(T) string) string {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = format(item)
	}
	return strings.Join(texts, ", ")
}
