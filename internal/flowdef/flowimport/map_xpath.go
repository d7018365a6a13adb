package flowimport

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
)

const maxXPathTokens = 1000

// operand is an XPath value as ESQL.
type operand struct {
	code   string
	scalar string // its type in the tree, if known
	field  *place
}

func fieldValue(p place) operand {
	v := operand{code: "FIELDVALUE(" + p.code + ")", field: &p}
	if p.json {
		v.scalar = p.field.scalar
	}
	return v
}

func (v operand) characters() string {
	if v.field != nil {
		v.code = v.field.code
	}
	if v.scalar == "BOOLEAN" {
		return "LOWER(CAST(" + v.code + " AS CHARACTER))"
	}
	return "CAST(" + v.code + " AS CHARACTER)"
}

// text is the value as a string function sees it: a missing field is empty.
func (v operand) text() string {
	switch {
	case v.field != nil:
		return "COALESCE(" + v.characters() + ", '')"
	case v.scalar == "CHARACTER":
		return v.code
	}
	return v.characters()
}

// xpathFunctions are keyed by name and number of arguments. In a template, $ is a string and # an integer.
var xpathFunctions = map[string]struct{ template, result string }{
	"string/1":           {"$", "CHARACTER"},
	"upper-case/1":       {"UPPER($)", "CHARACTER"},
	"lower-case/1":       {"LOWER($)", "CHARACTER"},
	"string-length/1":    {"LENGTH($)", "INTEGER"},
	"normalize-space/1":  {"NormalizeSpace($)", "CHARACTER"},
	"substring/2":        {"SUBSTRING($ FROM #)", "CHARACTER"},
	"substring/3":        {"SUBSTRING($ FROM # FOR #)", "CHARACTER"},
	"substring-before/2": {"SUBSTRING($ BEFORE $)", "CHARACTER"},
	"substring-after/2":  {"SUBSTRING($ AFTER $)", "CHARACTER"},
	"translate/3":        {"TRANSLATE($, $, $)", "CHARACTER"},
	"replace/3":          {"REPLACE($, $, $)", "CHARACTER"},
	"contains/2":         {"CONTAINS($, $)", "BOOLEAN"},
	"starts-with/2":      {"STARTSWITH($, $)", "BOOLEAN"},
	"ends-with/2":        {"ENDSWITH($, $)", "BOOLEAN"},
}

var helperFunctions = map[string]string{
	"normalize-space": `  CREATE FUNCTION NormalizeSpace(IN s CHARACTER) RETURNS CHARACTER
  BEGIN
    SET s = TRANSLATE(s, CAST(X'090A0D' AS CHARACTER CCSID 1208), '   ');
    WHILE CONTAINS(s, '  ') DO
      SET s = REPLACE(s, '  ', ' ');
    END WHILE;
    RETURN TRIM(s);
  END;
`,
	"string-join": `  CREATE FUNCTION StringJoin(IN field REFERENCE, IN separator CHARACTER) RETURNS CHARACTER
  BEGIN
    DECLARE joined CHARACTER;
    WHILE LASTMOVE(field) DO
      SET joined = COALESCE(joined || separator, '') || COALESCE(CAST(field AS CHARACTER), '');
      MOVE field NEXTSIBLING REPEAT NAME;
    END WHILE;
    RETURN COALESCE(joined, '');
  END;
`,
	"as-text": `  CREATE FUNCTION AsText(IN field REFERENCE) RETURNS CHARACTER
  BEGIN
    DECLARE s CHARACTER COALESCE(CAST(FIELDVALUE(field) AS CHARACTER), '');
    IF s IN ('TRUE', 'FALSE') THEN -- XPath writes a BOOLEAN in lower case
      RETURN CASE WHEN FIELDVALUE(field) = LOWER(s) THEN LOWER(s) ELSE s END;
    END IF;
    RETURN s;
  END;
`,
	"as-number": `  CREATE FUNCTION AsNumber(IN s CHARACTER) RETURNS DECIMAL
  BEGIN
    RETURN CAST(TRIM(TRANSLATE(s, CAST(X'090A0D' AS CHARACTER CCSID 1208), '   ')) AS DECIMAL DEFAULT NULL);
  END;
`,
	"same-text": `  CREATE FUNCTION SameText(IN a CHARACTER, IN b CHARACTER) RETURNS BOOLEAN
  BEGIN
    RETURN a = b AND LENGTH(a) = LENGTH(b); -- ESQL ignores trailing blanks
  END;
`,
	"is-element": `  CREATE FUNCTION IsElement(IN field REFERENCE) RETURNS BOOLEAN
  BEGIN
    RETURN FIELDNAME(field) <> '' AND FIELDTYPE(field) NOT IN (XMLNSC.Attribute, XMLNSC.NamespaceDecl, XMLNSC.XmlDeclaration,
      XMLNSC.ProcessingInstruction, XMLNSC.DocumentType);
  END;
`,
}

var (
	xpathToken       = lazy.Regexp(`'(?:[^']|'')*'|"(?:[^"]|"")*"|[$@\pL_][\pL\pN_.:/@\[\]-]*|-?\d+|\S`)
	placeholder      = lazy.Regexp(`[$#]`)
	plainPattern     = lazy.Regexp(`^'[^\\.^$*+?()\[\]{}|]*'$`)
	plainReplacement = lazy.Regexp(`^'[^\\$']*'$`)
)

// xpathParser has what the XPath of maps and that of Route nodes share: tokens, literals and calls of string functions.
type xpathParser struct {
	tokens  []string
	helpers map[string]bool // the helperFunctions that the result needs
	refused string          // the first thing that is not supported
}

func newXPathParser(token *regexp.Regexp, text string, helpers map[string]bool) xpathParser {
	p := xpathParser{tokens: token.FindAllString(text, maxXPathTokens), helpers: helpers}
	if len(p.tokens) == maxXPathTokens {
		p.unsupported("an expression of this length")
	}
	return p
}

// mapParser reads the XPath of a map: literals, paths and calls.
type mapParser struct {
	xpathParser
	mapper *mapper
	scope  mapScope
}

func (m *mapper) xpath(text string, s mapScope) operand {
	p := &mapParser{newXPathParser(xpathToken(), text, m.helpers), m, s}
	v := p.operand()
	if len(p.tokens) > 0 {
		p.unsupported(p.tokens[0])
	}
	if v.field != nil && (v.field.many || v.field.field.scalar == "" && len(v.field.field.children) > 0) {
		p.unsupported("a list or structure as the result")
	}
	if p.refused != "" {
		m.refuse("%s is not supported in the XPath of a map", p.refused)
	}
	return v
}

func (p *xpathParser) unsupported(what string) operand {
	p.tokens, p.refused = nil, cmp.Or(p.refused, what, "an incomplete expression")
	return operand{}
}

func (p *xpathParser) next() (token string) {
	if len(p.tokens) > 0 {
		token, p.tokens = p.tokens[0], p.tokens[1:]
	}
	return token
}

func (p *xpathParser) accept(token string) bool {
	return len(p.tokens) > 0 && p.tokens[0] == token && p.next() == token
}

// literal translates an integer or a string.
func literal(token string) (v operand, ok bool) {
	if _, err := strconv.Atoi(token); err == nil {
		return operand{code: token, scalar: "INTEGER"}, true
	}
	if len(token) > 1 && (token[0] == '\'' || token[0] == '"') {
		quote := token[:1]
		return operand{code: quoteText(strings.ReplaceAll(token[1:len(token)-1], quote+quote, quote)), scalar: "CHARACTER"}, true
	}
	return v, false
}

// parseArguments reads those of a call, after its opening parenthesis.
func parseArguments[T any](p *xpathParser, parse func() T) (args []T) {
	for p.refused == "" && !p.accept(")") {
		if len(args) > 0 && !p.accept(",") {
			p.unsupported(p.next())
		}
		args = append(args, parse())
	}
	return args
}

func (p *mapParser) operand() operand {
	token := p.next()
	switch v, isLiteral := literal(token); {
	case isLiteral:
		return v
	case strings.HasPrefix(token, "$"):
		return fieldValue(p.mapper.locate(token, p.scope.in, p.scope))
	case !p.accept("("):
		return p.unsupported(token)
	}
	return p.call(token, parseArguments(&p.xpathParser, p.operand))
}

func (p *xpathParser) call(function string, args []operand) operand {
	name := strings.TrimPrefix(strings.TrimPrefix(function, "fn:"), "xs:")
	f, known := xpathFunctions[fmt.Sprint(name, "/", len(args))]
	p.helpers[name] = true
	switch {
	case name == "concat" && len(args) > 0:
		f.template, f.result = "$"+strings.Repeat(" || $", len(args)-1), "CHARACTER"
	case name == "string-join" && len(args) == 2 && args[0].field != nil && args[0].field.many && len(args[0].field.lists) == 0:
		return operand{code: "StringJoin(" + args[0].field.code + ", " + args[1].text() + ")", scalar: "CHARACTER"}
	case !known:
		return p.unsupported(function)
	case name == "replace" && !(plainPattern().MatchString(args[1].code) && plainReplacement().MatchString(args[2].code)):
		return p.unsupported(function + " with a regular expression")
	}
	return operand{scalar: f.result, code: placeholder().ReplaceAllStringFunc(f.template, func(kind string) string {
		arg := args[0]
		if args = args[1:]; kind == "$" {
			return arg.text()
		} else if arg.scalar == "INTEGER" {
			return arg.code
		}
		return "CAST(" + arg.code + " AS INTEGER)"
	})}
}
