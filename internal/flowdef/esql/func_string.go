package esql

import (
	"encoding/base64"
	"encoding/hex"
	"math"
	"strings"
	"unicode/utf8"
)

// String functions. CHARACTER is counted in characters, BLOB in bytes, BIT in digits; positions begin with 1.

func init() {
	register("LENGTH", "LENGTH(s)", 1, 1, func(_ *machine, a []Value) (Value, error) {
		if !a[0].kind.isString() {
			return Value{}, wrongArg("LENGTH", a[0], "a CHARACTER, BLOB or BIT")
		}
		return Int(length(a[0])), nil
	})
	register("LEFT", "LEFT(s, n)", 2, 2, func(m *machine, a []Value) (Value, error) { return m.side("LEFT", a, true) })
	register("RIGHT", "RIGHT(s, n)", 2, 2, func(m *machine, a []Value) (Value, error) { return m.side("RIGHT", a, false) })
	register("SUBSTRING FROM", "", 2, 3, substringFrom)
	register("SUBSTRING BEFORE", "", 2, 3, func(m *machine, a []Value) (Value, error) { return m.substringAt(a, true) })
	register("SUBSTRING AFTER", "", 2, 3, func(m *machine, a []Value) (Value, error) { return m.substringAt(a, false) })
	register("POSITION", "POSITION(a IN b)", 3, 4, positionIn)
	for _, n := range []string{"UPPER", "UCASE"} {
		register(n, n+"(s)", 1, 1, func(_ *machine, a []Value) (Value, error) { return mapCase(n, a[0], strings.ToUpper) })
	}
	for _, n := range []string{"LOWER", "LCASE"} {
		register(n, n+"(s)", 1, 1, func(_ *machine, a []Value) (Value, error) { return mapCase(n, a[0], strings.ToLower) })
	}
	register("TRIM BOTH", "", 1, 2, trimmer(true, true))
	register("TRIM LEADING", "", 1, 2, trimmer(true, false))
	register("TRIM TRAILING", "", 1, 2, trimmer(false, true))
	register("LTRIM", "LTRIM(s)", 1, 1, trimmer(true, false))
	register("RTRIM", "RTRIM(s)", 1, 1, trimmer(false, true))
	register("REPLACE", "REPLACE(s, search, replacement)", 2, 3, replace)
	register("REPLICATE", "REPLICATE(s, n)", 2, 2, replicate)
	register("SPACE", "SPACE(n)", 1, 1, func(m *machine, a []Value) (Value, error) { return replicate(m, []Value{char(" "), a[0]}) })
	register("OVERLAY", "", 3, 4, overlay)
	register("TRANSLATE", "TRANSLATE(s, from, to)", 2, 3, translate)
	register("CONTAINS", "CONTAINS(s, what)", 2, 2, tester("CONTAINS", strings.Contains))
	register("STARTSWITH", "STARTSWITH(s, what)", 2, 2, tester("STARTSWITH", strings.HasPrefix))
	register("ENDSWITH", "ENDSWITH(s, what)", 2, 2, tester("ENDSWITH", strings.HasSuffix))
	register("BASE64ENCODE", "BASE64ENCODE(s)", 1, 1, base64Encode)
	register("BASE64DECODE", "BASE64DECODE(s)", 1, 1, base64Decode)
	register("COALESCE", "COALESCE(a, b, …)", 1, maxDepth, nil) // see builtinCall.coalesce
	register("NULLIF", "NULLIF(a, b)", 2, 2, func(m *machine, a []Value) (Value, error) {
		if a[0].IsNull() || a[1].IsNull() {
			return a[0], nil
		}
		eq, err := m.relation(opEQ, a[0], a[1])
		if err != nil || eq.IsTrue() {
			return Value{}, err
		}
		return a[0], nil
	}).nulls = true
	register("UUIDASBLOB", "UUIDASBLOB()", 0, 1, uuidBlob)
	register("UUIDASCHAR", "UUIDASCHAR()", 0, 1, uuidChar)
	register("System.getenv", "", 1, 1, getenv)
}

func getenv(m *machine, a []Value) (Value, error) {
	if m.inv.LookupEnv == nil {
		return Value{}, fail(0, "environment variables are not available")
	}
	if text, ok := m.inv.LookupEnv(a[0].s); ok {
		return Char(text), nil
	}
	return Value{}, nil
}

func stringAndInt(name string, s, n Value) error {
	if !s.kind.isString() {
		return wrongArg(name, s, "a CHARACTER, BLOB or BIT")
	}
	if n.kind != Integer {
		return wrongArg(name, n, "an INTEGER")
	}
	return nil
}

func (m *machine) side(name string, a []Value, left bool) (Value, error) {
	if err := stringAndInt(name, a[0], a[1]); err != nil {
		return Value{}, err
	}
	n, want := length(a[0]), max(0, a[1].n)
	if left {
		return m.cut(a[0], 0, min(want, n)), nil
	}
	return m.cut(a[0], n-min(want, n), n), nil
}

// substringFrom: the part of the range [start, start+n) that lies inside of the string.
func substringFrom(m *machine, a []Value) (Value, error) {
	if err := stringAndInt("SUBSTRING", a[0], a[1]); err != nil {
		return Value{}, err
	}
	from := max(a[1].n, math.MinInt64/2) - 1
	to := int64(math.MaxInt64)
	if len(a) == 3 {
		if a[2].kind != Integer {
			return Value{}, wrongArg("SUBSTRING … FOR", a[2], "an INTEGER")
		}
		if a[2].n < 0 {
			return Value{}, wrongArg("SUBSTRING … FOR", a[2], "a length of 0 or more")
		}
		if from < math.MaxInt64-a[2].n {
			to = from + a[2].n
		}
	}
	return m.cut(a[0], from, to), nil
}

// substringAt: what stands before or after the first occurrence; nothing when there is none.
func (m *machine) substringAt(a []Value, before bool) (Value, error) {
	if !a[0].kind.isString() || a[1].kind != a[0].kind {
		return Value{}, wrongArg("SUBSTRING", a[1], "the type of "+a[0].String())
	}
	i := strings.Index(a[0].s, a[1].s)
	if i < 0 {
		return Value{kind: a[0].kind}, nil
	}
	v := a[0]
	if before {
		v = v.slice(0, i)
	} else {
		v = v.slice(i+len(a[1].s), len(v.s))
	}
	if len(a) < 3 {
		return v, nil
	}
	if a[2].kind != Integer {
		return Value{}, wrongArg("SUBSTRING … FOR", a[2], "an INTEGER")
	}
	return m.side("SUBSTRING", []Value{v, a[2]}, !before)
}

// positionIn counts the REPEAT-th occurrence from FROM to the right, or to the left when REPEAT is negative.
func positionIn(m *machine, a []Value) (Value, error) {
	what, s, times, from := a[0], a[1], a[2], Int(1)
	if len(a) == 4 {
		from = a[3]
	} else if times.n < 0 {
		from = Int(length(s))
	}
	switch {
	case !s.kind.isString() || what.kind != s.kind:
		return Value{}, wrongArg("POSITION", what, "the type of "+s.String())
	case times.kind != Integer || times.n == 0:
		return Value{}, wrongArg("POSITION … REPEAT", times, "an INTEGER other than 0")
	case from.kind != Integer:
		return Value{}, wrongArg("POSITION … FROM", from, "an INTEGER")
	case what.s == "":
		return Int(1), nil
	case times.n < 0 && from.n < 1:
		return Int(0), nil
	}
	index := min(max(from.n, 1)-1, length(s))
	start := m.offsetOf(s, index)
	switch at := seek(s.s, what.s, start, times.n); {
	case at < 0:
		return Int(0), nil
	case at < start:
		return Int(index + 1 - length(stringOf(s.kind, s.s[at:start]))), nil
	default:
		return Int(index + 1 + length(stringOf(s.kind, s.s[start:at]))), nil
	}
}

// seek returns the offset of the times-th occurrence from an offset, to the left if times is negative, or -1.
func seek(s, what string, at int, times int64) int {
	for ; times > 0 && at <= len(s); at, times = at+1, times-1 {
		i := strings.Index(s[at:], what)
		if i < 0 {
			break
		}
		if at += i; times == 1 {
			return at
		}
	}
	for ; times < 0 && at >= 0; at, times = at-1, times+1 {
		if at = strings.LastIndex(s[:min(len(s), at+len(what))], what); times == -1 {
			return at
		}
	}
	return -1
}

func mapCase(name string, v Value, f func(string) string) (Value, error) {
	if v.kind != Character {
		return Value{}, wrongArg(name, v, "a CHARACTER")
	}
	return char(f(v.s)), nil
}

// trimmer removes any of the given characters, bytes or bits from the ends of a string. The default is a blank or zero.
func trimmer(leading, trailing bool) func(*machine, []Value) (Value, error) {
	padding := map[Kind]string{Character: " ", Blob: "\x00", Bit: "0"}
	return func(_ *machine, a []Value) (Value, error) {
		if err := sameStrings("TRIM", a); err != nil {
			return Value{}, err
		}
		v, what := a[0], padding[a[0].kind]
		if len(a) == 2 {
			what = a[1].s
		}
		set := newUnitSet(v.kind, what)
		from, to := 0, len(v.s)
		for leading && from < to {
			r, size := utf8.DecodeRuneInString(v.s[from:])
			if size = set.match(v.s[from], r, size); size == 0 {
				break
			}
			from += size
		}
		for trailing && from < to {
			r, size := utf8.DecodeLastRuneInString(v.s[from:to])
			if size = set.match(v.s[to-1], r, size); size == 0 {
				break
			}
			to -= size
		}
		return v.slice(from, to), nil
	}
}

// unitSet is a set of characters, bytes or bits.
type unitSet struct {
	bytes [256]bool
	runes map[rune]bool // the characters of more than one byte
}

func newUnitSet(k Kind, units string) (s unitSet) {
	for i := 0; i < len(units); {
		r, size := utf8.DecodeRuneInString(units[i:])
		if k != Character || size == 1 {
			s.bytes[units[i]], size = true, 1
		} else if s.runes == nil {
			s.runes = map[rune]bool{r: true}
		} else {
			s.runes[r] = true
		}
		i += size
	}
	return s
}

// match returns the number of bytes to remove: 1 if the set has the byte b, size if it has the character r, or else 0.
func (s *unitSet) match(b byte, r rune, size int) int {
	switch {
	case s.bytes[b]:
		return 1
	case s.runes[r]:
		return size
	}
	return 0
}

func translateBytes(a []Value) Value {
	var pairs []string
	for b := range 256 {
		switch i := strings.IndexByte(a[1].s, byte(b)); {
		case i < 0:
		case len(a) == 3 && i < len(a[2].s):
			pairs = append(pairs, a[1].s[i:i+1], a[2].s[i:i+1])
		default:
			pairs = append(pairs, a[1].s[i:i+1], "")
		}
	}
	return stringOf(a[0].kind, strings.NewReplacer(pairs...).Replace(a[0].s))
}

func sameStrings(name string, a []Value) error {
	for _, v := range a {
		if !v.kind.isString() {
			return wrongArg(name, v, "a CHARACTER, BLOB or BIT")
		}
		if v.kind != a[0].kind {
			return wrongArg(name, v, "the type of "+a[0].String())
		}
	}
	return nil
}

func replace(m *machine, a []Value) (Value, error) {
	if err := sameStrings("REPLACE", a); err != nil {
		return Value{}, err
	}
	by := ""
	if len(a) == 3 {
		by = a[2].s
	}
	if a[1].s == "" {
		return a[0], nil
	}
	grow := int64(len(by)-len(a[1].s)) * int64(strings.Count(a[0].s, a[1].s))
	if err := m.reserveValue(a[0].size() + grow); err != nil {
		return Value{}, err
	}
	return stringOf(a[0].kind, strings.ReplaceAll(a[0].s, a[1].s, by)), nil
}

func replicate(m *machine, a []Value) (Value, error) {
	if err := stringAndInt("REPLICATE", a[0], a[1]); err != nil {
		return Value{}, err
	}
	n := max(0, a[1].n)
	if a[0].s == "" {
		n = 0
	}
	if total, ok := mulInt(n, a[0].size()); !ok || total > m.lim.String {
		return Value{}, fail(0, "REPLICATE: the result would exceed the limit of %d bytes", m.lim.String)
	}
	if err := m.reserveValue(n * a[0].size()); err != nil {
		return Value{}, err
	}
	return Value{kind: a[0].kind, s: strings.Repeat(a[0].s, int(n)), n: n * a[0].n}, nil
}

func overlay(m *machine, a []Value) (Value, error) {
	if err := sameStrings("OVERLAY", a[:2]); err != nil {
		return Value{}, err
	}
	n := length(a[1])
	if len(a) == 4 {
		if a[3].kind != Integer || a[3].n < 0 {
			return Value{}, wrongArg("OVERLAY … FOR", a[3], "an INTEGER of 0 or more")
		}
		n = a[3].n
	}
	if a[2].kind != Integer || a[2].n < 1 {
		return Value{}, wrongArg("OVERLAY … FROM", a[2], "an INTEGER of 1 or more")
	}
	from := a[2].n - 1
	to := from + min(n, math.MaxInt64/2)
	if from > math.MaxInt64/2 {
		to = from
	}
	head, tail := m.cut(a[0], 0, from), m.cut(a[0], to, math.MaxInt64)
	if err := m.reserveValue(head.size() + a[1].size() + tail.size()); err != nil {
		return Value{}, err
	}
	return Value{kind: a[0].kind, s: head.s + a[1].s + tail.s, n: head.n + a[1].n + tail.n}, nil
}

// translate replaces characters one by one; those without a partner go.
func translate(_ *machine, a []Value) (Value, error) {
	if err := sameStrings("TRANSLATE", a); err != nil {
		return Value{}, err
	}
	if a[0].kind != Character {
		return translateBytes(a), nil
	}
	to := []rune(nil)
	if len(a) == 3 {
		to = []rune(a[2].s)
	}
	table := map[rune]rune{}
	for i, r := range []rune(a[1].s) {
		if _, have := table[r]; have {
			continue
		}
		if table[r] = -1; i < len(to) {
			table[r] = to[i]
		}
	}
	return char(strings.Map(func(r rune) rune {
		if t, ok := table[r]; ok {
			return t
		}
		return r
	}, a[0].s)), nil
}

func tester(name string, f func(s, what string) bool) func(*machine, []Value) (Value, error) {
	return func(_ *machine, a []Value) (Value, error) {
		if err := sameStrings(name, a); err != nil {
			return Value{}, err
		}
		return Bool(f(a[0].s, a[1].s)), nil
	}
}

func base64Encode(m *machine, a []Value) (Value, error) {
	err := sameStrings("BASE64ENCODE", a)
	if a[0].kind == Bit {
		a[0], err = castToBytes(a[0], typeOf(Blob), castOptions{})
	}
	if err != nil {
		return Value{}, err
	}
	if err := m.reserveValue(a[0].size() / 3 * 4); err != nil {
		return Value{}, err
	}
	return char(base64.StdEncoding.EncodeToString([]byte(a[0].s))), nil
}

func base64Decode(_ *machine, a []Value) (Value, error) {
	if a[0].kind != Character {
		return Value{}, wrongArg("BASE64DECODE", a[0], "a CHARACTER")
	}
	b, err := base64.StdEncoding.DecodeString(strings.NewReplacer(" ", "", "\r", "", "\n", "").Replace(a[0].s))
	if err != nil {
		return Value{}, castFault("BASE64DECODE: %s is not base64", a[0])
	}
	return Bytes(b), nil
}

// sequence generates random numbers (splitmix64).
type sequence uint64

func (s *sequence) next() uint64 {
	*s += 0x9e3779b97f4a7c15
	z := uint64(*s)
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

func uuidBlob(m *machine, a []Value) (Value, error) {
	if len(a) == 1 { // of a UUID in characters
		if a[0].kind != Character {
			return Value{}, wrongArg("UUIDASBLOB", a[0], "a CHARACTER")
		}
		b, err := hex.DecodeString(strings.ReplaceAll(a[0].s, "-", ""))
		if err != nil || len(b) != 16 {
			return Value{}, castFault("UUIDASBLOB: %s is not a UUID", a[0])
		}
		return Bytes(b), nil
	}
	b := make([]byte, 16)
	hi, lo := m.uuids.next(), m.uuids.next()
	for i := range 8 {
		b[i], b[8+i] = byte(hi>>(56-8*i)), byte(lo>>(56-8*i))
	}
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return Bytes(b), nil
}

func uuidChar(m *machine, a []Value) (Value, error) {
	v := Value{}
	if len(a) == 1 {
		if v = a[0]; v.kind != Blob || len(v.s) != 16 {
			return Value{}, wrongArg("UUIDASCHAR", v, "a BLOB of 16 bytes")
		}
	} else {
		v, _ = uuidBlob(m, nil)
	}
	h := hex.EncodeToString([]byte(v.s))
	return char(h[:8] + "-" + h[8:12] + "-" + h[12:16] + "-" + h[16:20] + "-" + h[20:]), nil
}
