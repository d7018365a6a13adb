package esql

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// FORMAT patterns of CAST between moments and CHARACTER: letters, and text in quotes. Weeks are those of ISO 8601.

var monthNames = [...]string{"January", "February", "March", "April", "May", "June", "July", "August", "September", "October", "November", "December"}
var dayNames = [...]string{"Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"}

// token is a run of one letter, or text that stands for itself.
type patternToken struct {
	letter byte
	count  int
	text   string
	utc    bool // the zone of GMT is written as Z
	iso    bool // part of I or T, whose text may end early
}

const (
	dateLetters = "GyYMwWdDeEF"
	timeLetters = "HhKkamsSzZ"
)

const unclosedQuote = "has an unclosed quote"

var shorthands = map[byte]string{'I': "yyyy-MM-dd'T'HH:mm:ss.SSSZZZ", 'T': "HH:mm:ss.SSSZZZ"}

func splitPattern(p string) ([]patternToken, error) {
	if len(p) > 1000 {
		return nil, fail(0, "FORMAT %s is longer than 1000 bytes", char(p))
	}
	var out []patternToken
	for i := 0; i < len(p); {
		c := p[i]
		switch {
		case c == '\'':
			text, n, ok := quotedText(p[i:])
			if !ok {
				return nil, fail(0, "FORMAT %s %s", char(p), unclosedQuote)
			}
			out = append(out, patternToken{text: text})
			i += n
		case shorthands[c] != "":
			if slices.ContainsFunc(out, func(t patternToken) bool { return t.letter == 'H' }) || strings.HasPrefix(p[i+1:], "H") {
				return nil, fail(0, "FORMAT %s: the letter %c stands for a whole ISO 8601 value; quote it", char(p), c)
			}
			tokens, _ := splitPattern(shorthands[c])
			for _, t := range tokens {
				t.iso = true
				out = append(out, t)
			}
			i++
		case c == 'U' && len(out) > 0 && out[len(out)-1].letter == 'Z':
			out[len(out)-1].utc = true
			i++
		case c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z':
			n := i
			for n < len(p) && p[n] == c {
				n++
			}
			if strings.IndexByte(dateLetters+timeLetters, c) < 0 {
				return nil, fail(0, "FORMAT %s: the letter %c is not supported; use one of %sIT, or quote it", char(p), c, dateLetters+timeLetters)
			}
			out = append(out, patternToken{letter: c, count: n - i})
			i = n
		default:
			out = append(out, patternToken{text: p[i : i+1]})
			i++
		}
	}
	return out, nil
}

func quotedText(p string) (text string, n int, ok bool) {
	if strings.HasPrefix(p, "''") {
		return "'", 2, true
	}
	var b strings.Builder
	for i := 1; i < len(p); i++ {
		if p[i] != '\'' {
			b.WriteByte(p[i])
			continue
		}
		if i+1 < len(p) && p[i+1] == '\'' {
			b.WriteByte('\'')
			i++
			continue
		}
		return b.String(), i + 1, true
	}
	return "", 0, false
}

// formatPattern writes a moment.
func formatPattern(v Value, p string, local *localZone) (string, error) {
	if (v.kind == Time || v.kind == GMTTime) && (p == "I" || p == "IU") {
		p = "T" + p[1:]
	}
	tokens, err := splitPattern(p)
	if err != nil {
		return "", err
	}
	us := micros(v)
	day := floorDiv(us, usDay)
	var zone int64
	if !isGMT(v.kind) {
		zone = local.offsetOf(v.kind, us)
	}
	var b strings.Builder
	for _, t := range tokens {
		if t.letter == 0 {
			b.WriteString(t.text)
			continue
		}
		if strings.IndexByte(dateLetters, t.letter) >= 0 && (v.kind == Time || v.kind == GMTTime) {
			return "", fail(0, "FORMAT %s: a %s has no date", char(p), v.kind)
		}
		writeField(&b, t, us-day*usDay, day, zone)
	}
	return b.String(), nil
}

// weekday counts from 0 for Monday.
func weekday(day int64) int64 { return floorMod(day+3, 7) }

// firstMonday begins week 1 of the year or month that starts on a day.
func firstMonday(start int64) int64 { return start + 3 - weekday(start+3) }

// weekField is the value of one of the letters Y, w, W, e and F.
func weekField(letter byte, day int64) int64 {
	y, m, d := civil(day)
	weekYear, _, _ := civil(day - weekday(day) + 3)
	switch letter {
	case 'Y':
		return weekYear
	case 'w':
		return (day-firstMonday(days(weekYear, 1, 1)))/7 + 1
	case 'W':
		return floorDiv(day-firstMonday(days(y, m, 1)), 7) + 1
	case 'e':
		return weekday(day) + 1
	}
	return (d-1)/7 + 1
}

func writeField(b *strings.Builder, t patternToken, us, day, zone int64) {
	y, m, d := civil(day)
	hour := us / usHour
	num := func(n int64) { fmt.Fprintf(b, "%0*d", min(t.count, 20), n) }
	switch t.letter {
	case 'G':
		b.WriteString("AD")
	case 'w', 'W', 'e', 'F':
		num(weekField(t.letter, day))
	case 'y', 'Y':
		if t.letter == 'Y' {
			y = weekField('Y', day)
		}
		if t.count == 2 {
			y %= 100
		}
		num(y)
	case 'M':
		writeName(b, t, m, monthNames[m-1])
	case 'E':
		name := dayNames[floorMod(day+4, 7)]
		if t.count < 4 {
			name = name[:3]
		}
		b.WriteString(name)
	case 'd':
		num(d)
	case 'D':
		num(day - days(y, 1, 1) + 1)
	case 'H':
		num(hour)
	case 'k':
		num((hour+23)%24 + 1)
	case 'h':
		num((hour+11)%12 + 1)
	case 'K':
		num(hour % 12)
	case 'a':
		b.WriteString([]string{"AM", "PM"}[hour/12])
	case 'm':
		num(us / usMinute % 60)
	case 's':
		num(us / usSecond % 60)
	case 'S':
		f := fmt.Sprintf("%06d", us%usSecond)
		b.WriteString((f + strings.Repeat("0", 20))[:min(t.count, 20)])
	case 'z', 'Z':
		b.WriteString(zoneText(t, zone))
	}
}

func writeName(b *strings.Builder, t patternToken, n int64, name string) {
	switch {
	case t.count == 3:
		b.WriteString(name[:3])
	case t.count > 3:
		b.WriteString(name)
	default:
		fmt.Fprintf(b, "%0*d", t.count, n)
	}
}

func floorMod(a, b int64) int64 { return a - floorDiv(a, b)*b }

// zoneText: ZZZ is +01:00, z and ZZZZ are GMT+01:00, and the others +0100.
func zoneText(t patternToken, zone int64) string {
	sign := '+'
	if zone < 0 {
		sign, zone = '-', -zone
	}
	h, m := zone/usHour, zone/usMinute%60
	if t.utc && zone == 0 {
		return "Z"
	}
	if t.letter == 'z' || t.count == 4 {
		return fmt.Sprintf("GMT%c%02d:%02d", sign, h, m)
	}
	if t.count != 3 {
		return fmt.Sprintf("%c%02d%02d", sign, h, m)
	}
	return fmt.Sprintf("%c%02d:%02d", sign, h, m)
}

// parsed is what a pattern found in a text.
type parsed struct {
	y, m, d, yday, hour, min, sec, us int64
	pm, half, hasZone                 bool
	zone                              int64
	weekLetter                        byte  // w, W or F
	week, weekday                     int64 // weekday counts from 0 for Monday
	hasDay                            bool
}

// day is the day number that the fields give.
func (g *parsed) day() (day int64, valid bool) {
	switch month := days(g.y, g.m, 1); {
	case g.yday > 0:
		day = days(g.y, 1, 1) + g.yday - 1
		return day, day < days(g.y+1, 1, 1)
	case g.hasDay || g.weekLetter == 0:
		return month + g.d - 1, true
	case g.weekLetter == 'w':
		day = firstMonday(days(g.y, 1, 1)) + g.weekday
	case g.weekLetter == 'W':
		day = firstMonday(month) + g.weekday
	default:
		day = month + floorMod(g.weekday-weekday(month), 7)
	}
	day += 7 * (g.week - 1)
	return day, weekField(g.weekLetter, day) == g.week && weekday(day) == g.weekday
}

// parsePattern reads a text by a pattern; fields that the pattern does not name are those of 1970-01-01 00:00:00.
func parsePattern(k Kind, s, p string, zone *localZone) (Value, error) {
	if (k == Time || k == GMTTime) && (p == "I" || p == "IU") && strings.Index(s, ":") == 2 {
		p = "T"
	}
	tokens, err := splitPattern(p)
	if err != nil {
		return Value{}, err
	}
	got := parsed{y: 1970, m: 1, d: 1}
	rest := s
	for i, t := range tokens {
		if t.iso && rest != s && (rest == "" || t.letter != 'Z' && t.text != "-" && strings.Contains("Z+-", rest[:1])) {
			continue // an ISO 8601 text may end early, with or without a zone
		}
		if t.letter == 0 {
			after, ok := strings.CutPrefix(rest, t.text)
			if !ok {
				return Value{}, castFault("%s does not match the FORMAT %s: %s expected at %s", char(s), char(p), char(t.text), char(rest))
			}
			rest = after
			continue
		}
		// Fields without a separator between them have their exact widths.
		packed := i+1 < len(tokens) && tokens[i+1].letter != 0 || i > 0 && tokens[i-1].letter != 0
		after, ok := got.read(t, rest, packed)
		if !ok {
			return Value{}, castFault("%s does not match the FORMAT %s: %s is not a valid %s", char(s), char(p), char(rest), strings.Repeat(string(t.letter), t.count))
		}
		rest = after
	}
	if rest != "" {
		return Value{}, castFault("%s is longer than the FORMAT %s: %s is left", char(s), char(p), char(rest))
	}
	return got.value(k, s, zone)
}

func (g *parsed) value(k Kind, s string, zone *localZone) (Value, error) {
	if g.half && g.hour <= 12 {
		g.hour %= 12
		if g.pm {
			g.hour += 12
		}
	}
	day, valid := g.day()
	if !valid || !validDate(g.y, g.m, g.d) || g.hour > 23 || g.min > 59 || g.sec > 59 {
		return Value{}, castFault("%s is not a valid date or time", char(s))
	}
	us := g.hour*usHour + g.min*usMinute + g.sec*usSecond + g.us
	if k != Time && k != GMTTime {
		us += day * usDay
	}
	if g.hasZone && k != Date { // the text says its zone: shown in ours
		us -= g.zone
		switch k {
		case Time:
			us += zone.offsetOf(GMTTime, us)
		case Timestamp:
			us += zone.offsetOf(GMTTimestamp, us)
		}
	}
	return moment(k, us)
}

// read takes one field from the start of s. packed: no separator follows, so the field has its exact width.
func (g *parsed) read(t patternToken, s string, packed bool) (string, bool) {
	switch t.letter {
	case 'M':
		if t.count > 2 {
			return readName(s, t.count, monthNames[:], &g.m)
		}
	case 'E':
		rest, ok := readName(s, max(t.count, 3), dayNames[:], &g.weekday)
		g.weekday = (g.weekday + 5) % 7
		return rest, ok
	case 'G':
		return strings.CutPrefix(s, "AD")
	case 'a':
		if len(s) < 2 {
			return s, false
		}
		half := strings.ToUpper(s[:2])
		g.pm, g.half = half == "PM", true
		return s[2:], half == "PM" || half == "AM"
	case 'z', 'Z':
		return g.readZone(s)
	case 'S':
		n := 0
		for n < len(s) && (t.iso || n < t.count) && s[n] >= '0' && s[n] <= '9' {
			n++
		}
		us, ok := fraction(s[:n])
		g.us = us
		return s[n:], ok
	}
	width := 20
	if packed {
		width = t.count
	} else if t.letter == 'y' && t.count == 2 {
		width = 2
	}
	n := 0
	for n < len(s) && n < width && s[n] >= '0' && s[n] <= '9' {
		n++
	}
	v, err := strconv.ParseInt(s[:n], 10, 32)
	if err != nil || packed && n != width {
		return s, false
	}
	g.set(t, v)
	return s[n:], true
}

func (g *parsed) set(t patternToken, v int64) {
	switch t.letter {
	case 'w', 'W', 'F':
		g.weekLetter, g.week = t.letter, v
	case 'e':
		g.weekday = v - 1
	case 'y', 'Y':
		if t.count == 2 && v < 100 { // the century window of the product: 53
			v += 1900
			if v < 1953 {
				v += 100
			}
		}
		g.y = v
	case 'M':
		g.m = v
	case 'd':
		g.d, g.hasDay = v, true
	case 'D':
		g.yday = v
	case 'H':
		g.hour = v
	case 'k':
		g.hour = v % 24
	case 'h', 'K':
		g.hour, g.half = v, true
	case 'm':
		g.min = v
	case 's':
		g.sec = v
	}
}

func readName(s string, count int, names []string, to *int64) (string, bool) {
	for i, name := range names {
		if count == 3 {
			name = name[:3]
		}
		if len(s) >= len(name) && strings.EqualFold(s[:len(name)], name) {
			*to = int64(i + 1)
			return s[len(name):], true
		}
	}
	return s, false
}

func (g *parsed) readZone(s string) (string, bool) {
	g.hasZone, g.zone = true, 0
	s = strings.TrimPrefix(s, "GMT")
	if strings.HasPrefix(s, "Z") {
		return s[1:], true
	}
	if s == "" {
		return s, true
	}
	if len(s) < 5 || s[0] != '+' && s[0] != '-' {
		return s, false
	}
	clock, n := strings.Replace(s[1:min(6, len(s))], ":", "", 1), 5
	if s[3] == ':' {
		n = 6
	}
	if len(s) < n || len(clock) < 4 {
		return s, false
	}
	v, err := strconv.ParseUint(clock[:4], 10, 16)
	if err != nil || v%100 > 59 || v > 1459 {
		return s, false
	}
	g.zone = int64(v/100)*usHour + int64(v%100)*usMinute
	if s[0] == '-' {
		g.zone = -g.zone
	}
	return s[n:], true
}
