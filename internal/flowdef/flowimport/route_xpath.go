package flowimport

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
)

// The filter patterns of a Route node are XPath 1.0 without a schema, so any step of a path may find several fields.
// A path therefore becomes the FROM clause of a SELECT, and a comparison holds if it does for one of the fields.

var (
	filterToken = lazy.Regexp(`'[^']*'|"[^"]*"|-?\d+(?:\.\d+)?|[$@]?[\pL_][\pL\pN_.-]*(?::[\pL_][\pL\pN_.-]*)?|[!<>]=|//|\.\.|::|\S`)
	nameToken   = lazy.Regexp(`^(@?)(?:([^:]+):)?([\pL_][^:]*)$`)
	decimal     = lazy.Regexp(`^-?\d+\.\d+$`)
)

// filterTrees maps the variables of a pattern to the trees of a FILTER module.
var filterTrees = map[string]string{
	"Root": "Root", "Body": "Body", "Properties": "Root.Properties", "LocalEnvironment": "LocalEnvironment",
	"DestinationList": "LocalEnvironment", "ExceptionList": "ExceptionList", "Environment": "Environment",
}

// filterTranslator translates the patterns of one node.
type filterTranslator struct {
	prefixes   map[string]string // namespaces, by prefix
	namespaces namespaces
	helpers    map[string]bool
}

func newFilterTranslator(mappings []*element) *filterTranslator {
	x := &filterTranslator{prefixes: map[string]string{}, helpers: map[string]bool{}}
	for _, e := range mappings {
		x.prefixes[e.attrs["nsPrefix"]] = e.attrs["namespace"]
	}
	return x
}

// fieldSet is the result of a path.
type fieldSet struct {
	from, where []string
	last        string // the name of the field that the last step has found
	padded      bool   // it is in the MQMD or Properties, whose strings have trailing blanks
}

func (s fieldSet) query(result string, conditions ...string) string {
	text := "SELECT " + result + " FROM " + strings.Join(s.from, ", ")
	if where := slices.Concat(s.where, conditions); len(where) > 0 {
		text += " WHERE " + strings.Join(where, " AND ")
	}
	return text
}

// filterValue is a scalar, or a set of fields.
type filterValue struct {
	operand
	fields *fieldSet
}

func boolean(code string) filterValue {
	return filterValue{operand: operand{code: code, scalar: "BOOLEAN"}}
}

type filterParser struct {
	xpathParser
	translator *filterTranslator
	context    *fieldSet // inside a predicate, the path before it
	names      int
}

// condition returns a pattern as an ESQL condition that is never NULL, or else what it cannot translate.
func (x *filterTranslator) condition(pattern string) (code, refused string) {
	p := &filterParser{xpathParser: newXPathParser(filterToken(), pattern, x.helpers), translator: x}
	code = p.truth(p.or())
	if len(p.tokens) > 0 {
		p.unsupported(p.tokens[0])
	}
	return code, p.refused
}

func (p *filterParser) refuse(what string) filterValue {
	return filterValue{operand: p.unsupported(what)}
}

func (p *filterParser) or() filterValue { return p.chain("or", p.and) }

func (p *filterParser) and() filterValue { return p.chain("and", p.comparison) }

func (p *filterParser) chain(operator string, parse func() filterValue) filterValue {
	v := parse()
	var terms []string
	for p.accept(operator) {
		terms = append(terms, p.truth(parse()))
	}
	if len(terms) == 0 {
		return v
	}
	return boolean("(" + strings.Join(append([]string{p.truth(v)}, terms...), " "+strings.ToUpper(operator)+" ") + ")")
}

func (p *filterParser) comparison() filterValue {
	left := p.primary()
	for _, operator := range []string{"=", "!=", "<", "<=", ">", ">="} {
		if p.accept(operator) {
			return p.compare(left, operator, p.primary())
		}
	}
	return left
}

// compare tests each pair of values that the two sides have.
func (p *filterParser) compare(left filterValue, operator string, right filterValue) filterValue {
	var pairs fieldSet
	each := func(v filterValue) operand {
		if v.fields == nil {
			return v.operand
		}
		pairs.from, pairs.where = append(pairs.from, v.fields.from...), append(pairs.where, v.fields.where...)
		pairs.padded = pairs.padded || v.fields.padded
		return p.textOf(v.fields)
	}
	a, b := each(left), each(right)
	test := p.compareScalars(a, operator, b, pairs.padded)
	if len(pairs.from) > 0 {
		test = "EXISTS(" + pairs.query("ITEM 1", test) + ")"
	}
	return boolean(test)
}

func (p *filterParser) compareScalars(a operand, operator string, b operand, padded bool) string {
	if operator == "!=" {
		return "NOT " + p.compareScalars(a, "=", b, padded)
	}
	switch isText := operator == "=" && a.scalar == "CHARACTER" && b.scalar == "CHARACTER"; {
	case isText && padded, operator == "=" && a.scalar == "BOOLEAN" && b.scalar == "BOOLEAN":
		return "((" + a.code + ") = (" + b.code + "))"
	case isText:
		p.helpers["same-text"] = true
		return "SameText(" + a.code + ", " + b.code + ")"
	case a.scalar == "BOOLEAN" || b.scalar == "BOOLEAN": // XPath would test only whether the field exists
		return p.unsupported("a comparison of a Boolean with another value").code
	}
	return "COALESCE(" + p.number(a).code + " " + operator + " " + p.number(b).code + ", FALSE)"
}

func (p *filterParser) textOf(s *fieldSet) operand {
	p.helpers["as-text"] = true
	return operand{code: "AsText(" + s.last + ")", scalar: "CHARACTER"}
}

// number is NULL for a text that is no number.
func (p *filterParser) number(v operand) operand {
	if v.scalar == "INTEGER" || v.scalar == "DECIMAL" {
		return v
	}
	p.helpers["as-number"] = true
	return operand{code: "AsNumber(" + v.text() + ")", scalar: "DECIMAL"}
}

// first returns the text of the first field of a set, which is empty if there is none.
func (p *filterParser) first(v filterValue) operand {
	if v.fields == nil {
		return v.operand
	}
	return operand{code: "COALESCE(THE(" + v.fields.query("ITEM "+p.textOf(v.fields).code) + "), '')", scalar: "CHARACTER"}
}

func (p *filterParser) truth(v filterValue) string {
	switch {
	case v.fields != nil:
		return "EXISTS(" + v.fields.query("ITEM 1") + ")"
	case v.scalar == "BOOLEAN":
		return v.code
	case v.scalar == "CHARACTER":
		return "LENGTH(" + v.code + ") > 0"
	}
	return "COALESCE(" + v.code + " <> 0, FALSE)"
}

func (p *filterParser) primary() filterValue {
	token := p.next()
	switch v, isLiteral := literal(token); {
	case isLiteral:
		return filterValue{operand: v}
	case decimal().MatchString(token):
		return filterValue{operand: operand{code: token, scalar: "DECIMAL"}}
	case token == "(":
		inner := p.or()
		p.expect(")")
		return inner
	case strings.HasPrefix(token, "$"):
		tree := filterTrees[strings.TrimPrefix(token[1:], "Input")]
		if tree == "" || !p.accept("/") {
			return p.refuse(token + " at this place")
		}
		return p.path(fieldSet{last: tree, padded: tree == "Root.Properties"}, p.next())
	case token != "text" && p.accept("("):
		return p.function(token, parseArguments(&p.xpathParser, p.or))
	case p.context != nil:
		return p.path(fieldSet{last: p.context.last, padded: p.context.padded}, token)
	case nameToken().MatchString(token):
		return p.refuse("the relative path " + token)
	}
	return p.refuse(token)
}

func (p *filterParser) expect(token string) {
	if !p.accept(token) {
		p.unsupported(p.next())
	}
}

func (p *filterParser) function(function string, args []filterValue) filterValue {
	switch name := fmt.Sprint(strings.TrimPrefix(function, "fn:"), "/", len(args)); {
	case name == "true/0", name == "false/0":
		return boolean(strings.ToUpper(strings.TrimSuffix(name, "/0")))
	case name == "not/1":
		return boolean("NOT (" + p.truth(args[0]) + ")")
	case name == "boolean/1", name == "exists/1" && args[0].fields != nil:
		return boolean(p.truth(args[0]))
	case name == "number/1":
		return filterValue{operand: p.number(p.first(args[0]))}
	case name == "count/1" && args[0].fields != nil:
		return filterValue{operand: operand{code: "(" + args[0].fields.query("COUNT(*)") + ")", scalar: "INTEGER"}}
	}
	scalars := make([]operand, len(args))
	for i, arg := range args {
		scalars[i] = p.first(arg)
	}
	return filterValue{operand: p.call(function, scalars)}
}

// path reads the steps from a field. step is the first token.
func (p *filterParser) path(s fieldSet, step string) filterValue {
	for p.addStep(&s, step); p.accept("/"); {
		p.addStep(&s, p.next())
	}
	return filterValue{fields: &s}
}

func (p *filterParser) addStep(s *fieldSet, step string) {
	parts := nameToken().FindStringSubmatch(step)
	switch {
	case step == ".", step == "text" && p.accept("("):
		if len(s.from) == 0 {
			p.addField(s, s.last)
		}
		if step == "text" {
			p.expect(")")
			s.where = append(s.where, "LENGTH("+p.textOf(s).code+") > 0")
		}
		return
	case step == "*":
		p.addField(s, s.last+".*[]")
		p.helpers["is-element"] = true
		s.where = append(s.where, "IsElement("+s.last+")")
	case parts == nil:
		p.unsupported(step)
	case parts[2] != "" && p.translator.prefixes[parts[2]] == "":
		p.unsupported("the undeclared prefix " + parts[2])
	default:
		s.padded = s.padded || s.last == "Root" && (step == "MQMD" || step == "Properties")
		p.addField(s, s.last+"."+p.translator.namespaces.step(p.translator.prefixes[parts[2]], parts[1]+parts[3])+p.index())
	}
	for p.accept("[") {
		s.where = append(s.where, p.predicate(s))
	}
}

func (p *filterParser) addField(s *fieldSet, path string) {
	p.names++
	s.last = fmt.Sprint("f", p.names)
	s.from = append(s.from, path+" AS "+s.last)
}

// index reads a position directly after a name, and returns it as an ESQL index.
func (p *filterParser) index() string {
	if len(p.tokens) >= 5 && strings.Join(p.tokens[:5], "") == "[last()]" {
		p.tokens = p.tokens[5:]
		return "[<]"
	}
	if len(p.tokens) >= 3 && p.tokens[0] == "[" && p.tokens[2] == "]" {
		if position, err := strconv.ParseUint(p.tokens[1], 10, 31); err == nil && position > 0 {
			p.tokens = p.tokens[3:]
			return fmt.Sprintf("[%d]", position)
		}
	}
	return "[]"
}

func (p *filterParser) predicate(s *fieldSet) string {
	outer := p.context
	p.context = s
	v := p.or()
	p.context = outer
	if v.scalar == "INTEGER" || v.scalar == "DECIMAL" {
		p.unsupported("a position that does not directly follow a name")
	}
	p.expect("]")
	return p.truth(v)
}
