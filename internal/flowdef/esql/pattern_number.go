package esql

import (
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
)

// FORMAT patterns of CAST between numbers and CHARACTER: #,##0.00;(#):groupsep=.:decsep=,
// Where IBM's documentation is silent, the results are those of ICU.

const affixSyntax = `((?:'[^']*'|[^'#0-9,.;*@¤])*)`

var (
	numberSyntax = lazy.Regexp(`^` + affixSyntax + `([#0,]*)(\.[#0]*)?(?:([Ee]\+?)(0+))?` + affixSyntax +
		`(;` + affixSyntax + `[#0,.]+(?:[Ee]\+?0+)?` + affixSyntax + `)?$`)
	separatorSyntax = lazy.Regexp(`:(groupsep|decsep)=(.[^:;#0-9 ]*)`) // a further blank begins a suffix
	quotedSyntax    = lazy.Regexp(`'[^']*'`)
	unquoteAffix    = strings.NewReplacer("''", "'", "'", "")
)

// affixes are the text before and after the digits.
type affixes struct{ prefix, suffix string }

type numberPattern struct {
	positive, negative       affixes
	minWhole, maxWhole       int
	minFraction, maxFraction int
	firstGroup, otherGroups  int // digits in the rightmost group, and in each of the others; 0 without grouping
	groupSeparator, point    string
	namesSeparator           bool // the pattern has :groupsep=
	alwaysPoint              bool // the digits end with the point
	exponentMark             string
	exponentDigits           int
	shift                    int64 // 2 for percent, 3 for per mille
}

func parseNumberPattern(text string) (numberPattern, error) {
	p := numberPattern{groupSeparator: ",", point: "."}
	m := numberSyntax().FindStringSubmatch(separatorSyntax().ReplaceAllString(text, ""))
	if m == nil || strings.Trim(m[2]+m[3], ".") == "" || len(text) > 200 {
		return p, fail(0, "FORMAT %s is not a supported number pattern, such as '#,##0.00'", char(text))
	}
	for _, s := range separatorSyntax().FindAllStringSubmatch(text, -1) {
		if s[1] == "decsep" {
			p.point = s[2]
		} else {
			p.groupSeparator, p.namesSeparator = s[2], true
		}
	}
	prefix, suffix := m[1], m[6]
	p.positive = affixes{unquoteAffix.Replace(prefix), unquoteAffix.Replace(suffix)}
	p.negative = affixes{"-" + strings.TrimPrefix(p.positive.prefix, "+"), p.positive.suffix}
	if m[7] != "" {
		p.negative = affixes{unquoteAffix.Replace(m[8]), unquoteAffix.Replace(m[9])}
	}
	p.exponentMark, p.exponentDigits, p.alwaysPoint = m[4], len(m[5]), m[3] == "."
	p.setDigits(m[2], strings.TrimPrefix(m[3], "."))
	if symbols := quotedSyntax().ReplaceAllString(prefix+" "+suffix, ""); strings.Contains(symbols, "%") {
		p.shift = 2
	} else if strings.Contains(symbols, "‰") {
		p.shift = 3
	}
	return p, nil
}

// setDigits reads the parts of a pattern before and after the point.
func (p *numberPattern) setDigits(whole, fraction string) {
	p.minWhole, p.maxWhole = strings.Count(whole, "0"), len(whole)-strings.Count(whole, ",")
	p.minFraction, p.maxFraction = strings.LastIndexByte(fraction, '0')+1, len(fraction)
	if p.exponentMark != "" && p.minWhole+p.maxFraction == 0 { // #E0 keeps every digit
		p.maxFraction = maxDigits - 1
	}
	if p.maxWhole == 0 && p.maxFraction > 0 {
		p.minFraction = max(1, p.minFraction)
	} else if p.minWhole == 0 && p.minFraction == 0 {
		p.minWhole = 1
	}
	if groups := strings.Split(whole, ","); len(groups) > 1 {
		p.firstGroup = len(groups[len(groups)-1])
		if p.otherGroups = p.firstGroup; len(groups) > 2 && groups[len(groups)-2] != "" {
			p.otherGroups = len(groups[len(groups)-2])
		}
	}
}

// isEngineering reports whether exponents are multiples of the number of digits before the point.
func (p numberPattern) isEngineering() bool {
	return p.exponentMark != "" && p.maxWhole > max(1, p.minWhole) && p.maxWhole <= 8
}

// writesDifferently reports whether release 0.10.0 wrote some numbers in another way with this pattern.
func (p numberPattern) writesDifferently() bool {
	return p.minWhole == 0 || p.firstGroup != p.otherGroups || p.isEngineering() || p.alwaysPoint || p.shift == 3 ||
		p.maxFraction == maxDigits-1
}

func castWithNumberPattern(v Value, t declType, pattern string) (Value, error) {
	p, err := parseNumberPattern(pattern)
	if err != nil {
		return Value{}, err
	}
	if v.kind == Character {
		n, ok := p.parse(strings.TrimSpace(v.s))
		if !ok {
			return Value{}, castFault("%s does not match the FORMAT %s", v, char(pattern))
		}
		return castToNumber(n, t)
	}
	if v, err = castToNumber(v, typeOf(Decimal)); err != nil {
		return Value{}, err
	}
	return p.format(shiftDecimal(v, p.shift))
}

func (p numberPattern) format(v Value) (Value, error) {
	v, exponent, err := p.round(v)
	if err != nil {
		return Value{}, err
	}
	a := p.positive
	if v.d.Negative {
		a = p.negative
	}
	whole, fraction, _ := strings.Cut(strings.TrimPrefix(v.d.Text('f'), "-"), ".")
	whole, fraction = strings.TrimLeft(whole, "0"), strings.TrimRight(fraction, "0")
	if whole == "" && exponent != "" && p.maxWhole > 0 {
		whole = "0"
	}
	minWhole, minFraction := p.minWhole, p.minFraction
	if p.isEngineering() { // the pattern counts significant digits
		minWhole = min(1, minWhole)
		minFraction += minWhole - max(minWhole, len(whole))
	} else if p.exponentMark != "" {
		minFraction -= max(0, len(whole)-minWhole)
	}
	fraction += strings.Repeat("0", max(0, minFraction-len(fraction)))
	whole = p.group(strings.Repeat("0", max(0, minWhole-len(whole))) + whole)
	if fraction != "" || p.alwaysPoint {
		fraction = p.point + fraction
	}
	return char(a.prefix + whole + fraction + exponent + a.suffix), nil
}

// group puts the separators between the digits before the point.
func (p numberPattern) group(digits string) string {
	for i := len(digits) - p.firstGroup; p.firstGroup > 0 && i > 0; i -= p.otherGroups {
		digits = digits[:i] + p.groupSeparator + digits[i:]
	}
	return digits
}

// round rounds to the pattern's digits and, for scientific notation, splits off the exponent.
func (p numberPattern) round(v Value) (mantissa Value, exponent string, err error) {
	if p.exponentMark == "" {
		v, err = rescale(v, int64(p.maxFraction), roundHalfEven)
		return v, "", err
	}
	var power int64
	if !v.d.IsZero() {
		magnitude := func() int64 { return v.d.NumDigits() - v.scale() } // digits before the point
		if v, err = rescale(v, int64(p.minWhole+p.maxFraction)-magnitude(), roundHalfEven); err != nil {
			return v, "", err
		}
		if step := int64(p.maxWhole); p.isEngineering() {
			power = floorDiv(magnitude()-1, step) * step
		} else {
			power = magnitude() - int64(max(p.minWhole, min(1, p.maxWhole)))
		}
	}
	mark := p.exponentMark
	if power < 0 {
		mark = mark[:1] + "-"
	}
	return shiftDecimal(v, -power), fmt.Sprintf("%s%0*d", mark, p.exponentDigits, abs64(power)), nil
}

func (p numberPattern) parse(text string) (Value, bool) {
	for i, a := range []affixes{p.positive, p.negative} {
		digits, hasPrefix := strings.CutPrefix(text, a.prefix)
		digits, hasSuffix := strings.CutSuffix(digits, a.suffix)
		if v, ok := p.parseDigits("-"[:i] + digits); ok && hasPrefix && hasSuffix {
			return shiftDecimal(v, -p.shift), true
		}
	}
	return Value{}, false
}

// parseDigits reads a number without its affixes. A separator is accepted only where the pattern would write it, because
// anywhere else it may be a decimal comma.
func (p numberPattern) parseDigits(text string) (Value, bool) {
	whole, fraction, hasPoint := strings.Cut(text, p.point)
	groups := strings.Split(whole, p.groupSeparator)
	if len(groups) > 1 && !p.matchesGroups(groups, hasPoint) {
		return Value{}, false
	}
	if whole = strings.Join(groups, ""); strings.Contains(whole, ".") {
		return Value{}, false
	}
	if hasPoint {
		whole += "." + fraction
	}
	return parseDecimal(whole)
}

// matchesGroups reports whether two or more groups of digits before the point have the sizes that the pattern would write.
func (p numberPattern) matchesGroups(groups []string, hasPoint bool) bool {
	size, others := p.firstGroup, p.otherGroups
	if size == 0 && p.namesSeparator {
		size, others = 3, 3
	}
	leftmost := strings.TrimLeft(groups[0], " +-")
	if len(groups) == 2 && !hasPoint && strings.Trim(leftmost, "0") == "" && p.minWhole <= size { // 0,125 is a fraction
		return false
	}
	for i := len(groups) - 1; i > 0; i, size = i-1, others {
		digits, _, _ := strings.Cut(strings.ToUpper(groups[i]), "E")
		if size == 0 || len(digits) != size {
			return false
		}
	}
	return leftmost != "" && len(leftmost) <= others
}
