package esql

import (
	"fmt"
	"regexp"
	"strings"
)

// FORMAT patterns of CAST between numbers and CHARACTER: #,##0.00;(#):groupsep=.:decsep=,

const affixSyntax = `((?:'[^']*'|[^'#0-9,.;*@])*)`

var (
	numberSyntax = regexp.MustCompile(`^` + affixSyntax + `([#0,]*)(?:\.([#0]*))?(?:([Ee]\+?)(0+))?` + affixSyntax +
		`(;` + affixSyntax + `[#0,.]+(?:[Ee]\+?0+)?` + affixSyntax + `)?$`)
	separatorSyntax = regexp.MustCompile(`:(groupsep|decsep)=(.)`)
	unquoteAffix    = strings.NewReplacer("''", "'", "'", "")
)

// affixes are the text before and after the digits.
type affixes struct{ prefix, suffix string }

type numberPattern struct {
	positive, negative                 affixes
	minWhole, minFraction, maxFraction int
	groupSize                          int
	groupSeparator, point              string
	exponentMark                       string
	exponentDigits                     int
	shift                              int64 // 2 for a percentage
}

func parseNumberPattern(text string) (numberPattern, error) {
	p := numberPattern{groupSeparator: ",", point: "."}
	m := numberSyntax.FindStringSubmatch(separatorSyntax.ReplaceAllString(text, ""))
	if m == nil || m[2]+m[3] == "" || len(text) > 200 {
		return p, fail(0, "FORMAT %s is not a supported number pattern, such as '#,##0.00'", char(text))
	}
	for _, s := range separatorSyntax.FindAllStringSubmatch(text, -1) {
		if s[1] == "decsep" {
			p.point = s[2]
		} else {
			p.groupSeparator = s[2]
		}
	}
	prefix, whole, fraction, suffix := m[1], m[2], m[3], m[6]
	p.positive = affixes{unquoteAffix.Replace(prefix), unquoteAffix.Replace(suffix)}
	p.negative = affixes{"-" + strings.TrimPrefix(p.positive.prefix, "+"), p.positive.suffix}
	if m[7] != "" {
		p.negative = affixes{unquoteAffix.Replace(m[8]), unquoteAffix.Replace(m[9])}
	}
	p.minWhole, p.minFraction, p.maxFraction = strings.Count(whole, "0"), strings.LastIndexByte(fraction, '0')+1, len(fraction)
	if i := strings.LastIndexByte(whole, ','); i >= 0 {
		p.groupSize = len(whole) - i - 1
	}
	p.exponentMark, p.exponentDigits = m[4], len(m[5])
	if before, _, ok := strings.Cut(text, "%"); ok && strings.Count(before, "'")%2 == 0 {
		p.shift = 2
	}
	return p, nil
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
	if v, err = numberToDecimal(v, typeOf(Decimal)); err != nil {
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
	digits, negative := strings.CutPrefix(v.d.Text('f'), "-")
	if negative {
		a = p.negative
	}
	whole, fraction, _ := strings.Cut(digits, ".")
	whole = fmt.Sprintf("%0*s", p.minWhole, whole)
	for i := len(whole) - p.groupSize; p.groupSize > 0 && i > 0; i -= p.groupSize {
		whole = whole[:i] + p.groupSeparator + whole[i:]
	}
	fraction = strings.TrimRight(fraction, "0")
	if fraction += strings.Repeat("0", max(0, p.minFraction-len(fraction))); fraction != "" {
		fraction = p.point + fraction
	}
	return char(a.prefix + whole + fraction + exponent + a.suffix), nil
}

// round rounds to the pattern's digits and, for scientific notation, splits off the exponent.
func (p numberPattern) round(v Value) (mantissa Value, exponent string, err error) {
	power := func() int64 {
		if p.exponentMark == "" || v.d.IsZero() {
			return 0
		}
		return v.d.NumDigits() - v.scale() - int64(max(1, p.minWhole))
	}
	if v, err = rescale(v, int64(p.maxFraction)-power(), roundHalfEven); err != nil || p.exponentMark == "" {
		return v, "", err
	}
	n, mark := power(), p.exponentMark // rounding may have added a digit
	if n < 0 {
		mark = mark[:1] + "-"
	}
	return shiftDecimal(v, -n), fmt.Sprintf("%s%0*d", mark, p.exponentDigits, abs64(n)), nil
}

func (p numberPattern) parse(text string) (Value, bool) {
	plain := strings.NewReplacer(p.point, ".", p.groupSeparator, "")
	for i, a := range []affixes{p.positive, p.negative} {
		digits, hasPrefix := strings.CutPrefix(text, a.prefix)
		digits, hasSuffix := strings.CutSuffix(digits, a.suffix)
		if v, ok := parseDecimal("-"[:i] + plain.Replace(digits)); ok && hasPrefix && hasSuffix {
			return shiftDecimal(v, -p.shift), true
		}
	}
	return Value{}, false
}
