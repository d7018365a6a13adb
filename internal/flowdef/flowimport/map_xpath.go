package flowimport

import (
	"cmp"
	"fmt"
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
}

var (
	xpathToken       = lazy.Regexp(`'(?:[^']|'')*'|"(?:[^"]|"")*"|[$@\pL_][\pL\pN_.:/@\[\]-]*|-?\d+|\S`)
	placeholder      = lazy.Regexp(`[$#]`)
	plainPattern     = lazy.Regexp(`^'[^\\.^$*+?()\[\]{}|]*'$`)
	plainReplacement = lazy.Regexp(`^'[^\\$']*'$`)
)

// xpathParser reads literals, paths and calls of string functions.
type xpathParser struct {
	*mapper
	scope  mapScope
	tokens []string
	failed bool
}

func (m *mapper) xpath(text string, s mapScope) operand {
	p := &xpathParser{mapper: m, scope: s, tokens: xpathToken().FindAllString(text, maxXPathTokens)}
	if len(p.tokens) == maxXPathTokens {
		p.unsupported("an expression of this length")
	}
	v := p.operand()
	if len(p.tokens) > 0 {
		p.unsupported(p.tokens[0])
	}
	if v.field != nil && (v.field.many || v.field.field.scalar == "" && len(v.field.field.children) > 0) {
		p.unsupported("a list or structure as the result")
	}
	return v
}

func (p *xpathParser) unsupported(what string) operand {
	if !p.failed {
		p.refuse("%s is not supported in the XPath of a map", cmp.Or(what, "an incomplete expression"))
	}
	p.tokens, p.failed = nil, true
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

func (p *xpathParser) operand() operand {
	token := p.next()
	switch _, notNumber := strconv.Atoi(token); {
	case notNumber == nil:
		return operand{code: token, scalar: "INTEGER"}
	case len(token) > 1 && (token[0] == '\'' || token[0] == '"'):
		quote := token[:1]
		return operand{code: quoteText(strings.ReplaceAll(token[1:len(token)-1], quote+quote, quote)), scalar: "CHARACTER"}
	case strings.HasPrefix(token, "$"):
		return fieldValue(p.locate(token, p.scope.in, p.scope))
	case !p.accept("("):
		return p.unsupported(token)
	}
	var args []operand
	for !p.failed && !p.accept(")") {
		if len(args) > 0 && !p.accept(",") {
			return p.unsupported(p.next())
		}
		args = append(args, p.operand())
	}
	return p.call(token, args)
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
