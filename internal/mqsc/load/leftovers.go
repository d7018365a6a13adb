package load

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

var (
	// accessKeywords say whom a rule or record concerns, so no part of their values may be a forgotten variable.
	accessKeywords = []string{"USERLIST", "MCAUSER", "CLNTUSER", "GROUP", "PRINCIPAL", "SUBUSER", "USERID", "SSLPEER", "SSLCERTI",
		"ADDRESS", "ADDRLIST", "QMNAME", "PROFILE"}
	// serviceKeywords get their inserts when the service's program starts.
	serviceKeywords = []string{"STARTCMD", "STARTARG", "STOPCMD", "STOPARG", "STDOUT", "STDERR"}
)

// Leftover is a +NAME+ that the queue manager would store as it is.
type Leftover struct {
	Name, Keyword string
	Refused       bool // where it stands, it can hardly be anything but a forgotten variable
	Line, Column  int  // of its command; only Script.Leftovers sets them
}

// Remedy says what to do about one that is refused.
func (l Leftover) Remedy() string {
	return "correct the name, or give its value with --var " + l.Name + "=value"
}

// String returns the error or the warning.
func (l Leftover) String() string {
	if l.Refused {
		return fmt.Sprintf("+%s+ in %s has no value; %s", l.Name, l.Keyword, l.Remedy())
	}
	return fmt.Sprintf("+%s+ stays in %s; if it is a variable, give its value with --var", l.Name, l.Keyword)
}

// Leftovers returns those of a command. withInserts replaces what the queue manager replaces itself in the name and the topic of a
// subscription. If it is nil, because there is no queue manager to ask, those are not checked.
func Leftovers(c *attr.Command, withInserts func(string) string) (found []Leftover) {
	defines := c.Verb == "DEFINE" || c.Verb == "ALTER" || c.Verb == "SET"
	params := c.Params
	if c.Object == "SUB" {
		params = append([]attr.Param{{Key: "SUB", Val: c.Name}}, params...)
	}
	for _, p := range params {
		value := p.Val
		takesInserts := c.Object == "SUB" && (p.Key == "SUB" || p.Key == "TOPICSTR" || p.Key == "LIKE")
		switch {
		case !strings.Contains(value, "+"), p.Key == "SOURCE", p.Attr != nil && p.Attr.TakesInserts(), takesInserts && withInserts == nil:
			continue
		case c.Object == "SERVICE" && slices.Contains(serviceKeywords, p.Key):
			continue
		case takesInserts:
			value = withInserts(value)
		}
		for _, name := range slices.Compact(slices.Sorted(slices.Values(attr.Inserts(value)))) {
			refused := slices.Contains(accessKeywords, p.Key) || defines && standsAlone("+"+name+"+", p.Key, value)
			if refused || !mqsc.HoldsPassword(p.Attr) { // a warning would show a part of the password
				found = append(found, Leftover{Name: name, Keyword: p.Key, Refused: refused})
			}
		}
	}
	return found
}

// standsAlone reports whether an insert is a whole value, or a whole part of one.
func standsAlone(insert, keyword, value string) bool {
	parts := mqsc.ValueParts(keyword, value)
	if keyword == "URL" || keyword == "URLPATH" {
		address, _, _ := strings.Cut(value, "?") // in a query, + stands for a blank
		parts = strings.FieldsFunc(address, func(r rune) bool { return r == '/' || r == ':' })
	}
	return slices.ContainsFunc(parts, func(part string) bool { return strings.TrimSpace(part) == insert })
}

// Leftovers returns those of all commands, after the variables have been replaced. A command with a syntax error has none, because
// whatever runs the script reports that.
func (s Script) Leftovers(values map[string]string, withInserts func(string) string) (found []Leftover, err error) {
	lines := mqsc.NewReader(mqsc.Substitute(bytes.NewReader(s.Text), values), nil)
	for {
		line, err := lines.Next()
		if errors.Is(err, io.EOF) {
			return found, nil
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.Name, err)
		}
		for _, source := range line.Commands {
			if mqsc.IsEnd(source.Text) {
				return found, nil
			}
			found = append(found, leftoversOf(source, withInserts)...)
		}
	}
}

func leftoversOf(source *mqsc.Source, withInserts func(string) string) []Leftover {
	if !strings.Contains(source.Text, "+") {
		return nil
	}
	c, syntax := mqsc.ParseSource(source)
	if syntax != nil {
		return nil
	}
	found := Leftovers(c, withInserts)
	for i := range found {
		found[i].Line, found[i].Column = source.Place(0)
	}
	return found
}

// CheckValues returns an error for the first forgotten variable of the scripts. It passes the other leftovers to warn.
func CheckValues(scripts []Script, values map[string]string, withInserts func(string) string, warn func(string)) error {
	for _, script := range scripts {
		found, err := script.Leftovers(values, withInserts)
		if err != nil {
			return err
		}
		for _, l := range found {
			text := fmt.Sprintf("%s:%d: %s", script.Name, l.Line, l)
			if l.Refused {
				return errors.New(text)
			}
			warn(text)
		}
	}
	return nil
}
