package dlq

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// The rule table of the dead-letter handler: one optional line of control data, then a rule a line, tried in order. A line
// whose last character is + or - goes on in the next, at its first character that is no blank (+) or at its first (-).
// Lines that begin with * are comments.

// Table is a rule table.
type Table struct {
	InputQ   string // blank: see Run
	InputQM  string
	RetryInt time.Duration // RETRYINT, between two tries
	Wait     time.Duration // WAIT; 0 NO, negative YES: for ever
	rules    []deadRule
}

// deadAction is what a rule does.
type deadAction uint8

const (
	deadRetry deadAction = iota + 1
	deadForward
	deadDiscard
	deadIgnore
)

var deadActions = map[string]deadAction{"RETRY": deadRetry, "FWD": deadForward, "DISCARD": deadDiscard, "IGNORE": deadIgnore}

// deadRule is one line: patterns, all of which must fit, and an action.
type deadRule struct {
	line     int
	patterns map[string]string // by keyword; numbers in decimal digits
	action   deadAction
	fwdQ     string
	fwdQM    string
	noHeader bool // HEADER(NO): forward without MQDLH
	context  bool // PUTAUT(CTX): put with the authority of the user in the message
	retry    int  // RETRY: how often the action is tried
}

// numberPatterns are the pattern keywords that take a number, or an MQ constant with one of these prefixes.
var numberPatterns = map[string][]string{"APPLTYPE": {"MQAT_"}, "FEEDBACK": {"MQFB_", "MQRC_"}, "MSGTYPE": {"MQMT_"},
	"PERSIST": {"MQPER_"}, "REASON": {"MQRC_", "MQFB_"}}

// applTypeSynonyms share their values with other constants; mqi.Number knows one name for each value.
var applTypeSynonyms = map[string]int{"MQAT_UNIX": mqi.MQAT_UNIX, "MQAT_DEFAULT": mqi.MQAT_DEFAULT, "MQAT_ZOS": mqi.MQAT_ZOS,
	"MQAT_OS390": mqi.MQAT_OS390, "MQAT_NSK": mqi.MQAT_NSK, "MQAT_QMGR_PUBLISH": mqi.MQAT_QMGR_PUBLISH}

// textPatterns are the other pattern keywords, with the lengths of their fields.
var textPatterns = map[string]int{"APPLIDAT": 32, "APPLNAME": 28, "DESTQ": maxName, "DESTQM": maxName, "FORMAT": 8,
	"REPLYQ": maxName, "REPLYQM": maxName, "USERID": 12}

var validName = lazy.Regexp(`^[A-Za-z0-9._/%]{0,48}$`)

const (
	maxRuleLine = 8 << 10
	maxRules    = 4096
	maxName     = 48
)

// ParseTable reads a rule table. The error names the line.
func ParseTable(r io.Reader) (*Table, error) {
	t := &Table{RetryInt: 60 * time.Second, Wait: -1}
	in := entryReader{lines: bufio.NewScanner(textfile.NewReader(r))}
	in.lines.Buffer(nil, maxRuleLine)
	for {
		text, err := in.next()
		if err == nil && text == "" {
			break
		}
		if err == nil {
			err = t.add(text, in.start)
		}
		if err != nil && textfile.HasSequenceNumber(in.lines.Text()) {
			err = errors.New("remove the sequence numbers in columns 73 to 80")
		}
		if err != nil {
			return nil, fmt.Errorf("rules table, line %d: %w", in.start, err)
		}
	}
	if len(t.rules) == 0 {
		return nil, errors.New("the rules table contains no rules")
	}
	return t, nil
}

var ruleComment = regexp.MustCompile(`^\s*\*.*`)

// entryReader joins continued lines, and skips comments and blank lines.
type entryReader struct {
	lines  *bufio.Scanner
	number int // of the last line read
	start  int // line on which the entry begins
}

// next returns the next entry, or "" at the end of the table.
func (r *entryReader) next() (string, error) {
	text, sign := "", byte(0)
	for r.start = r.number + 1; r.lines.Scan(); {
		r.number++
		if err := textfile.CheckLine(r.lines.Text(), ruleComment); err != nil {
			r.start = r.number
			return "", err
		}
		line := strings.TrimRightFunc(r.lines.Text(), textfile.IsSpace)
		trimmed := strings.TrimLeftFunc(line, textfile.IsSpace)
		// In a continuation, an indented asterisk is a wildcard.
		if trimmed == "" || line[0] == '*' || sign == 0 && trimmed[0] == '*' {
			if sign == 0 {
				r.start++
			}
			continue
		}
		if sign != '-' {
			line = trimmed
		}
		if text += line; len(text) > maxRuleLine {
			return "", fmt.Errorf("the rule is longer than %d bytes", maxRuleLine)
		}
		if sign = line[len(line)-1]; sign != '+' && sign != '-' {
			if err := textfile.CheckEncoding(text); err != nil {
				return "", err
			}
			return textfile.Spaces(text)
		}
		text = text[:len(text)-1]
	}
	if r.lines.Err() == nil && sign != 0 {
		return "", errors.New("the last line is continued, but nothing follows")
	}
	return "", r.lines.Err()
}

// keyword is KEY(value) of a rule.
type ruleWord struct{ key, val string }

// splitRule cuts a line into keywords. Values may stand in quotes; a quote in them is doubled.
func splitRule(s string) ([]ruleWord, error) {
	var out []ruleWord
	for {
		s = strings.TrimLeft(s, " \t,")
		if s == "" {
			return out, nil
		}
		key, rest, ok := strings.Cut(s, "(")
		if !ok {
			return nil, fmt.Errorf("%q: a keyword takes a value in parentheses", key)
		}
		key = strings.ToUpper(strings.TrimSpace(key))
		val := ""
		rest = strings.TrimLeft(rest, " \t")
		if strings.HasPrefix(rest, "'") {
			for rest = rest[1:]; ; {
				part, after, ok := strings.Cut(rest, "'")
				if !ok {
					return nil, fmt.Errorf("%s: the quote is not closed", key)
				}
				val, rest = val+part, after
				if !strings.HasPrefix(rest, "'") {
					break
				}
				val, rest = val+"'", rest[1:]
			}
			rest = strings.TrimLeft(rest, " \t")
			if !strings.HasPrefix(rest, ")") {
				return nil, fmt.Errorf("%s: a closing parenthesis is missing", key)
			}
			s = rest[1:]
		} else {
			v, after, ok := strings.Cut(rest, ")")
			if !ok {
				return nil, fmt.Errorf("%s: a closing parenthesis is missing", key)
			}
			val, s = strings.TrimSpace(v), after
			if strings.ContainsAny(val, "\"'`(, \t") {
				return nil, fmt.Errorf("%s(%s): give one value, bare or in single quotes", key, val)
			}
		}
		if val == "" {
			return nil, fmt.Errorf("%s has no value; write ' ' for a blank one", key)
		}
		val = strings.TrimRight(val, " ") // fields are padded with blanks
		for _, w := range out {
			if w.key == key {
				return nil, fmt.Errorf("%s is specified twice", key)
			}
		}
		out = append(out, ruleWord{key, val})
	}
}

// add takes one whole line: control data as the first, rules after it.
func (t *Table) add(line string, number int) error {
	words, err := splitRule(line)
	if err != nil {
		return err
	}
	control := false
	for _, w := range words {
		switch w.key {
		case "INPUTQ", "INPUTQM", "RETRYINT", "WAIT":
			control = true
		}
	}
	if !control {
		if len(t.rules) >= maxRules {
			return fmt.Errorf("more than %d rules", maxRules)
		}
		return t.addRule(words, number)
	}
	if len(t.rules) > 0 {
		return fmt.Errorf("control data (INPUTQ, INPUTQM, RETRYINT, WAIT) must come before the rules")
	}
	return t.control(words)
}

func (t *Table) control(words []ruleWord) error {
	for _, w := range words {
		switch w.key {
		case "INPUTQ":
			t.InputQ = strings.TrimSpace(w.val)
		case "INPUTQM":
			t.InputQM = strings.TrimSpace(w.val)
		case "RETRYINT":
			n, err := ruleNumber(w, 0)
			if err != nil {
				return err
			}
			t.RetryInt = time.Duration(n) * time.Second
		case "WAIT":
			switch v := strings.ToUpper(w.val); v {
			case "YES":
				t.Wait = -1
			case "NO":
				t.Wait = 0
			default:
				n, err := ruleNumber(w, 0)
				if err != nil {
					return fmt.Errorf("WAIT(%s): use YES, NO or a number of seconds", w.val)
				}
				t.Wait = time.Duration(n) * time.Second
			}
		default:
			return fmt.Errorf("%s is not valid in control data", w.key)
		}
	}
	return nil
}

func ruleNumber(w ruleWord, least int) (int, error) {
	n, err := strconv.ParseInt(w.val, 10, 32)
	if err != nil || int(n) < least || n > 999999999 {
		return 0, fmt.Errorf("%s(%s): use a number from %d to 999999999", w.key, w.val, least)
	}
	return int(n), nil
}

func (t *Table) addRule(words []ruleWord, number int) error {
	r := deadRule{line: number, patterns: map[string]string{}, retry: 1}
	for _, w := range words {
		if numberPatterns[w.key] != nil || textPatterns[w.key] > 0 {
			v, err := patternValue(w)
			if err != nil {
				return err
			}
			r.patterns[w.key] = v
			continue
		}
		if err := r.does(w); err != nil {
			return err
		}
	}
	switch {
	case r.action == 0:
		return fmt.Errorf("ACTION is missing: RETRY, FWD, DISCARD or IGNORE")
	case r.action == deadForward && r.fwdQ == "":
		return fmt.Errorf("ACTION(FWD) needs FWDQ")
	case r.action != deadForward && (r.fwdQ != "" || r.fwdQM != ""):
		return fmt.Errorf("FWDQ and FWDQM are valid only with ACTION(FWD)")
	}
	t.rules = append(t.rules, r)
	return nil
}

// does reads a keyword of the action.
func (r *deadRule) does(w ruleWord) error {
	v := strings.ToUpper(w.val)
	switch w.key {
	case "ACTION":
		if r.action = deadActions[v]; r.action == 0 {
			return fmt.Errorf("ACTION(%s): use RETRY, FWD, DISCARD or IGNORE", w.val)
		}
	case "FWDQ":
		return setTarget(&r.fwdQ, w, "&DESTQ", "&REPLYQ")
	case "FWDQM":
		return setTarget(&r.fwdQM, w, "&DESTQM", "&REPLYQM")
	case "HEADER":
		if v != "YES" && v != "NO" {
			return fmt.Errorf("HEADER(%s): use YES or NO", w.val)
		}
		r.noHeader = v == "NO"
	case "PUTAUT":
		if v != "DEF" && v != "CTX" {
			return fmt.Errorf("PUTAUT(%s): use DEF or CTX", w.val)
		}
		r.context = v == "CTX"
	case "RETRY":
		n, err := ruleNumber(w, 1)
		if err != nil {
			return err
		}
		r.retry = n
	default:
		return fmt.Errorf("unknown keyword %s", w.key)
	}
	return nil
}

// setTarget reads FWDQ or FWDQM: a name, or a symbol for a field of the message.
func setTarget(to *string, w ruleWord, symbols ...string) error {
	*to = strings.TrimSpace(w.val)
	if symbol := strings.ToUpper(*to); slices.Contains(symbols, symbol) {
		*to = symbol
	} else if !validName().MatchString(*to) {
		return fmt.Errorf("%s(%s): use a valid name, %s", w.key, w.val, strings.Join(symbols, " or "))
	}
	return nil
}

// patternValue returns a pattern in the form in which it is compared. It rejects one that can never match, because its
// messages would fall through to a later rule, which may discard them.
func patternValue(w ruleWord) (string, error) {
	if length := textPatterns[w.key]; length > 0 {
		fixed := strings.NewReplacer("*", "", "?", "A").Replace(w.val)
		switch {
		case utf8.RuneCountInString(fixed) > length:
			return "", fmt.Errorf("%s(%s) can never match: the field has %d characters", w.key, w.val, length)
		case length == maxName && !validName().MatchString(fixed):
			return "", fmt.Errorf("%s(%s) can never match: names consist of A-Z a-z 0-9 . _ / %%", w.key, w.val)
		}
		return w.val, nil
	}
	if w.val == "*" {
		return w.val, nil
	}
	if n, err := strconv.ParseInt(w.val, 10, 32); err == nil {
		return strconv.FormatInt(n, 10), nil
	}
	name := strings.ToUpper(w.val)
	if n, ok := applTypeSynonyms[name]; ok && w.key == "APPLTYPE" {
		return strconv.Itoa(n), nil
	}
	for _, prefix := range numberPatterns[w.key] {
		if n, ok := mqi.Number(name); ok && strings.HasPrefix(name, prefix) {
			return strconv.Itoa(int(n)), nil
		}
	}
	return "", fmt.Errorf("%s(%s): use a number or a constant %s…", w.key, w.val, numberPatterns[w.key][0])
}

// wild compares a text with a pattern in which ? is any character and * any number of them.
func wild(pattern, s string) bool {
	p, i, star, mark := 0, 0, -1, 0
	for i < len(s) {
		switch {
		case p < len(pattern) && pattern[p] == '*':
			star, mark = p, i
			p++
		case p < len(pattern) && (pattern[p] == '?' || pattern[p] == s[i]):
			p, i = p+1, i+1
		case star >= 0:
			mark++
			p, i = star+1, mark
		default:
			return false
		}
	}
	return strings.Trim(pattern[p:], "*") == ""
}
