package mqsc

// Turns a command's shape into an attr.Command: every keyword known, every value canonical.

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/base/textwrap"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// ParseCommand parses one command, as an HTTP request or an Escape PCF message holds it. A semicolon may follow it;
// several lines are joined as in a script.
func ParseCommand(text string) (*attr.Command, *SyntaxError) {
	var j Joiner
	var all []*Source
	for line := range strings.Lines(textfile.Normalize([]byte(text))) {
		all = append(all, j.Add(strings.TrimRight(line, "\r\n")).Commands...)
	}
	if s := j.Finish(); s != nil {
		all = append(all, s)
	}
	switch len(all) {
	case 0:
		e := &SyntaxError{Text: "no command", Hint: "specify one MQSC command"}
		return nil, e.complete(&Source{Text: ""})
	case 1:
		return ParseSource(all[0])
	}
	e := &SyntaxError{End: len(all[1].Text), Text: "more than one command", Hint: "send them one by one, or run a script"}
	return nil, e.complete(all[1])
}

// ParseSource parses a command of a script.
func ParseSource(s *Source) (*attr.Command, *SyntaxError) {
	if err := s.CheckForm(); err != nil {
		e := &SyntaxError{End: len(s.Text), Text: err.Error()}
		return nil, e.complete(s)
	}
	if s.Over {
		e := &SyntaxError{End: len(s.Text), Text: fmt.Sprintf("the command is longer than %d bytes", MaxCommand),
			Hint: "shorten it, or check for a stray continuation character or a missing line break"}
		return nil, e.complete(s)
	}
	if e := checkQuotes(s.Text); e != nil {
		return nil, e.complete(s)
	}
	raw, serr := scanCommand(s.Text)
	c := &checker{raw: raw, cmd: &attr.Command{Text: s.Text}}
	if err := c.verb(); err != nil {
		return nil, err.complete(s) // an unknown verb says more than what follows it
	}
	if serr == nil {
		serr = c.run()
	}
	if serr != nil {
		if serr.Syntax == nil {
			serr.Syntax = shortSyntax(c.cmd)
		}
		return nil, serr.complete(s)
	}
	return c.cmd, nil
}

// ParseAccepted parses a command that a run has already accepted or refused, and so need not know about groups.
func ParseAccepted(s *Source) (*attr.Command, *SyntaxError) {
	c, err := ParseSource(s)
	if err != nil && err.InGroup != nil {
		return err.InGroup, nil
	}
	return c, err
}

// checker builds a command from its shape.
type checker struct {
	raw  *rawCommand
	cmd  *attr.Command
	fold bool            // fold quoted words of enumerations: JSON has no unquoted ones
	seen map[string]bool // canonical keywords so far

	kindsOf  attr.Kind // kindList was made for
	kindList []attr.Kind
}

func (c *checker) run() *SyntaxError {
	if err := c.object(); err != nil {
		return err
	}
	if err := c.kind(); err != nil {
		return err
	}
	if err := c.name(); err != nil {
		return err
	}
	c.seen = map[string]bool{}
	var firstZOS *SyntaxError
	for i := range c.raw.params {
		p := &c.raw.params[i]
		err := c.param(p)
		if err == nil {
			continue
		}
		if !c.onlyOnZOS(upper(p.key)) {
			return err
		}
		firstZOS = cmp.Or(firstZOS, err)
		if !slices.Contains(c.cmd.OnlyOnZOS, upper(p.key)) {
			c.cmd.OnlyOnZOS = append(c.cmd.OnlyOnZOS, upper(p.key))
		}
	}
	if err := c.required(); err != nil || firstZOS == nil {
		return err
	}
	firstZOS.InGroup = c.cmd
	return firstZOS
}

// foreignPlatform names the platform on which alone the command's object has a keyword.
func (c *checker) foreignPlatform(word string) (platform string, foreign bool) {
	if platform, foreign = attr.ForeignPlatform(c.cmd.Object, word); foreign {
		return platform, true
	}
	return attr.ForeignPlatform(string(c.cmd.Kind), word)
}

// onlyOnZOS reports whether a word is an attribute that the command can have on z/OS, but not here.
func (c *checker) onlyOnZOS(word string) bool {
	_, known := c.lookup(word)
	platform, _ := c.foreignPlatform(word)
	return !known && platform == "z/OS" && (stores(c.cmd.Verb) || c.cmd.Verb == "DISPLAY")
}

func at(p *rawParam, text, hint string) *SyntaxError {
	return &SyntaxError{Pos: p.pos, End: p.end, Text: text, Hint: hint}
}

// verb resolves the first word.
func (c *checker) verb() *SyntaxError {
	w := &c.raw.verb
	word := upper(w.key)
	verb, ok := attr.CanonVerb(word)
	if ok {
		c.cmd.Verb = verb
		return nil
	}
	e := &SyntaxError{Pos: w.pos, End: w.end, Text: fmt.Sprintf("%s is not a command", quoteWord(w.key))}
	switch {
	case templateAt(c.raw.text) >= 0 && templateAt(w.key) >= 0:
		e.Text, e.Hint = "an unrendered template", templateHint
	case strings.HasPrefix(word, "--"), strings.HasPrefix(word, "#"), strings.HasPrefix(word, "//"):
		e.Hint = "a comment line begins with *"
	case word == "CREATE":
		e.Hint = cmp.Or(c.raw.queueDefinitionHint(), "did you mean DEFINE?")
	default:
		e.Hint = cmp.Or(c.raw.queueDefinitionHint(), didYouMean(word, attr.VerbWords()))
	}
	if w.key == "" {
		e.Text = "the command does not begin with a verb"
	}
	if e.Hint == "" {
		e.Hint = "? lists the commands"
	}
	e.Syntax = []string{}
	return e
}

// object resolves the second word.
func (c *checker) object() *SyntaxError {
	w := &c.raw.object
	verb := c.cmd.Verb
	if w.key == "" {
		words := objectsHere(verb)
		return &SyntaxError{ID: listID, Pos: len(c.raw.text), End: len(c.raw.text), Text: verb + " needs an object keyword",
			Hint: "one of " + strings.Join(words, " "), Syntax: words}
	}
	word := upper(w.key)
	obj, known := attr.CanonObject(word)
	if known {
		if spec, ok := attr.LookupVerb(verb, obj); ok {
			c.cmd.Object, c.cmd.Spec = obj, spec
			return nil
		}
	}
	e := at(w, fmt.Sprintf("%s is not a valid object type for %s", quoteWord(w.key), verb), "")
	e.Syntax = []string{}
	if templateAt(w.key) >= 0 {
		e.Text, e.Hint = "an unrendered template", templateHint
		return e
	}
	e.Hint = cmp.Or(c.raw.queueDefinitionHint(), didYouMean(word, objectsHere(verb)), "one of "+strings.Join(objectsHere(verb), " "))
	return e
}

// kindKey is the keyword that chooses among the kinds of an object, with its value when it is left out.
var kindKey = map[string]struct{ key, def string }{
	"CHANNEL":  {"CHLTYPE", ""},
	"AUTHINFO": {"AUTHTYPE", ""},
	"QSTATUS":  {"TYPE", "QUEUE"},
	"TPSTATUS": {"TYPE", "TOPIC"},
}

// kind chooses the rows that are in force, by the type keyword of the command.
func (c *checker) kind() *SyntaxError {
	obj, verb := c.cmd.Object, c.cmd.Verb
	c.cmd.Kind = attr.Kind(obj)
	by, ok := kindKey[obj]
	if !ok {
		return nil
	}
	form := func(v string) attr.Kind {
		if by.def == "" {
			return attr.Kind(obj + "(" + v + ")")
		}
		return attr.Kind(obj + " TYPE(" + v + ")")
	}
	if by.def != "" {
		c.cmd.Kind = form(by.def)
	}
	p := c.find(by.key)
	if p == nil && by.def == "" && verb == "DISPLAY" {
		p = c.find("TYPE")
	}
	words := kindWords(obj)
	if p == nil || len(p.items) != 1 {
		if by.def == "" && (verb == "DEFINE" || verb == "ALTER") {
			return at(&c.raw.object, by.key+" is missing", "specify the type: "+by.key+"("+strings.Join(words, " | ")+")")
		}
		return nil
	}
	val := upper(p.items[0].text)
	if slices.Contains(words, val) {
		c.cmd.Kind = form(val)
		return nil
	}
	if val == "ALL" && verb == "DISPLAY" {
		return nil
	}
	e := at(p, fmt.Sprintf("%s is not a valid value for %s", quoteWord(p.items[0].text), by.key), didYouMean(val, words))
	if e.Hint == "" {
		e.Hint = "one of " + strings.Join(words, " ")
	}
	return e
}

// find gives the parameter with a keyword, nil when it was not given.
func (c *checker) find(key string) *rawParam {
	for i := range c.raw.params {
		if strings.EqualFold(c.raw.params[i].key, key) {
			return &c.raw.params[i]
		}
	}
	return nil
}

// name checks the brackets behind the object.
func (c *checker) name() *SyntaxError {
	w, rule := &c.raw.object, c.cmd.Spec.NeedName
	obj := c.cmd.Object
	if !w.brackets {
		if (rule == attr.NameRequired || rule == attr.NameGeneric) && !c.bySubid() {
			return at(w, obj+" needs a name in parentheses", "write "+obj+"(NAME)")
		}
		return nil
	}
	if rule == attr.NameNone {
		return at(w, obj+" takes no name", "remove the parentheses")
	}
	if len(w.items) != 1 {
		text := "the name is missing"
		if len(w.items) > 1 {
			text = "more than one name"
		}
		return at(w, text, "write "+obj+"(NAME)")
	}
	it := &w.items[0]
	name, msg, hint := checkName(c.cmd, it)
	if msg != "" {
		return &SyntaxError{Pos: it.pos, End: w.end, Text: msg, Hint: hint}
	}
	c.cmd.Name, c.cmd.HasName = name, true
	c.cmd.UnfoldedName = it.unfolded
	return nil
}

// bySubid reports a subscription that is named by its id.
func (c *checker) bySubid() bool {
	switch c.cmd.Object {
	case "SUB", "SBSTATUS":
		return c.find("SUBID") != nil
	}
	return false
}

// param checks one parameter.
func (c *checker) param(p *rawParam) *SyntaxError {
	word := upper(p.key)
	if word == "WHERE" && c.cmd.Verb == "DISPLAY" {
		return c.where(p)
	}
	k, ok := c.lookup(word)
	if !ok {
		return c.unknown(p, word)
	}
	if c.seen[k.name] {
		text := k.name + " is specified twice"
		if k.no != c.saidNo(k.name) && k.flag {
			text = k.name + " and NO" + k.name + " are mutually exclusive"
		}
		return at(p, text, "remove one")
	}
	c.seen[k.name] = true
	par := attr.Param{Key: k.name, Attr: k.row}
	switch {
	case k.flag:
		if p.brackets {
			return at(p, k.name+" takes no value", "remove the parentheses")
		}
		par.HasValue, par.Val = !k.asked, "YES"
		if k.no {
			par.Val = "NO"
		}
		if k.asked {
			par.Val = ""
		}
	case !p.brackets:
		if !k.asked {
			return at(p, k.name+" needs a value", "write "+syntaxOf(&k))
		}
	default:
		if !k.valued {
			return at(p, k.name+" takes no value here", fmt.Sprintf("to filter by value, use WHERE(%s EQ value)", k.name))
		}
		val, err := c.value(p, &k)
		if err != nil {
			return err
		}
		par.HasValue, par.Val = true, val
		if len(p.items) == 1 {
			par.Unfolded = p.items[0].unfolded
		}
	}
	c.cmd.Params = append(c.cmd.Params, par)
	return nil
}

// saidNo reports whether a flag given before was given in its NO form.
func (c *checker) saidNo(key string) bool {
	v, _ := c.cmd.Get(key)
	return v == "NO"
}

// unknown reports a keyword that the command does not have.
func (c *checker) unknown(p *rawParam, word string) *SyntaxError {
	e := at(p, fmt.Sprintf("%s is not a keyword of %s %s", quoteWord(p.key), c.cmd.Verb, c.kindName()), "")
	words := c.words()
	platform, foreign := c.foreignPlatform(word)
	switch {
	case foreign && platform == "release":
		e.Hint = "it is not available at this command level"
	case c.onlyOnZOS(word):
		e.Hint = "it exists on z/OS only; a member of a queue-sharing group accepts and ignores it"
	case foreign:
		e.Hint = "it exists on " + platform + " only"
	case templateAt(p.key) >= 0:
		e.Text, e.Hint = "an unrendered template", templateHint
	case strings.HasPrefix(word, "*"):
		e.Hint = "put comments on a separate line that begins with *"
	default:
		e.Hint = didYouMean(word, words)
	}
	if e.Hint == "" {
		e.Hint = fmt.Sprintf("? %s %s lists the keywords", c.cmd.Verb, c.cmd.Object)
	}
	return e
}

// kindName names what is defined, for messages: CHANNEL CHLTYPE(SDR).
func (c *checker) kindName() string {
	k := string(c.cmd.Kind)
	if obj, rest, ok := strings.Cut(k, "("); ok && kindKey[obj].key != "" {
		return obj + " " + kindKey[obj].key + "(" + rest
	}
	return k
}

// value checks what stands in the brackets and gives its canonical text.
func (c *checker) value(p *rawParam, k *keyword) (string, *SyntaxError) {
	items := p.items
	row := k.row
	if len(items) == 0 {
		if k.name == "NAMES" {
			return "", nil
		}
		return "", at(p, k.name+" has no value", fmt.Sprintf("a blank value is written %s(' ')", k.name))
	}
	vals := make([]string, len(items))
	for i := range items {
		vals[i] = items[i].text
		if c.fold && row != nil && isWord(row.Type) {
			vals[i] = upper(vals[i])
		}
	}
	if row == nil {
		return strings.Join(vals, attr.ListSep), nil
	}
	if len(vals) > 1 && !row.IsList() && row.Type != attr.TPair {
		if !joinsAddresses(k.name, items) {
			return "", &SyntaxError{Pos: items[1].pos, End: p.end, Text: k.name + " takes one value",
				Hint: "put a text with blanks or commas in single quotes"}
		}
		vals = []string{strings.Join(vals, ",")}
	}
	check := row.CheckValue
	if c.cmd.Verb == "DISPLAY" {
		check = row.CheckShown
	}
	canon, err := check(vals, row.Type != attr.THex || items[0].quoted) // case is final already
	if err != nil {
		return "", c.badValue(p, k, err)
	}
	return canon, nil
}

// badValue reports a value that its row refuses.
func (c *checker) badValue(p *rawParam, k *keyword, err error) *SyntaxError {
	e := &SyntaxError{Pos: p.items[0].pos, End: p.end, Text: err.Error()}
	first := p.items[0].text
	refusal, _ := errors.AsType[*attr.ValueError](err)
	switch {
	case templateAt(first) >= 0:
		e.Hint = templateHint
	case p.items[0].quoted && isWord(k.row.Type) && upper(first) != first:
		e.Hint = "quoted values are not folded to upper case: remove the quotes"
	case refusal == nil || refusal.Advice == "":
		e.Hint = "write " + syntaxOf(k)
	}
	return e
}

// joinsAddresses reports the values of connection names that are written without quotes: host(1414),other(1414). A port that a blank
// parts from its host is no address of its own.
func joinsAddresses(key string, items []item) bool {
	if key != "CONNAME" && key != "LOCLADDR" {
		return false
	}
	return !slices.ContainsFunc(items, func(it item) bool { return it.quoted || strings.HasPrefix(it.text, "(") && key == "CONNAME" })
}

// isWord reports the types whose values are words without case.
func isWord(t attr.Type) bool { return t == attr.TEnum || t == attr.TIntOrEnum || t == attr.TListEnum }

// quoteWord shows a word of the script in a message, cut when it is very long.
func quoteWord(s string) string {
	const most = 64
	if len(s) > most {
		s = textwrap.Clip(s, most) + "..."
	}
	return printable(s)
}

// didYouMean names the nearest of some words, or the only one that begins so.
func didYouMean(word string, among []string) string {
	const most = 32 // no keyword is nearly as long
	if len(word) > most {
		return ""
	}
	near := attr.Nearest(word, among)
	if near == "" && len(word) > 2 {
		fit := slices.DeleteFunc(slices.Clone(among), func(w string) bool { return !strings.HasPrefix(w, word) })
		if len(fit) == 1 {
			near = fit[0]
		}
	}
	if near == "" {
		return ""
	}
	return "did you mean " + near + "?"
}
