package auth

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// mappedParts is the length of 0:0:0:0:0:ffff, which begins an IPv4 address that is written as IPv6.
const mappedParts = 6

func ipv4Parts(text string) []string { return widenAsterisk(strings.Split(text, "."), 4) }
func ipv6Parts(text string) []string { return widenAsterisk(strings.Split(expandIPv6(text), ":"), 8) }

// widenAsterisk repeats the only asterisk of a short pattern, such as 192.*.6, until there are n parts.
func widenAsterisk(parts []string, n int) []string {
	i := slices.Index(parts, "*")
	if i < 0 || len(parts) >= n || slices.Contains(parts[i+1:], "*") {
		return parts
	}
	return slices.Insert(parts, i, slices.Repeat([]string{"*"}, n-len(parts))...)
}

// isMapped reports whether an IPv6 pattern spells out the prefix of IPv4 addresses. A wider one, such as 0:*, matches no IPv4 peer.
func isMapped(parts []string) bool {
	return len(parts) > mappedParts && slices.EqualFunc(parts[:mappedParts], []uint64{0, 0, 0, 0, 0, 0xffff}, func(p string, want uint64) bool {
		n, err := strconv.ParseUint(p, 16, 16)
		return err == nil && n == want
	})
}

// unmapDotted turns a pattern such as ::ffff:192.0.2.* into 192.0.2.*, and returns any other unchanged.
func unmapDotted(text string) string {
	i := strings.LastIndexByte(text, ':') + 1
	if i == 0 || !strings.Contains(text[i:], ".") || !isIPv4Pattern(text[i:]) {
		return text
	}
	if parts := ipv6Parts(text[:i] + "0:0"); len(parts) == 8 && isMapped(parts) {
		return text[i:]
	}
	return text
}

// mappedShape returns an IPv4 pattern that is as specific as a mapped one, so that the two forms can be ranked together.
func mappedShape(parts []string) (shape []string) {
	for _, p := range parts[mappedParts:] {
		lo, hi, isRange := strings.Cut(p, "-")
		from, _ := strconv.ParseUint(lo, 16, 16) // CheckAddress has passed
		to, _ := strconv.ParseUint(hi, 16, 16)
		switch {
		case !isRange:
			shape = append(shape, p, p)
		case from>>8 != to>>8:
			shape = append(shape, p, "*")
		case to-from == 0xff:
			shape = append(shape, lo, "*")
		default:
			shape = append(shape, lo, p)
		}
	}
	return shape
}

var leadingZeros = regexp.MustCompile(`\b0+\B`)

// canonicalAddress gives the spellings of a pattern, such as ::1 and 0:0:0:0:0:0:0:1, the same text.
func canonicalAddress(text string) string {
	a := parseAddress(strings.ToLower(text))
	if a.parts == nil {
		return strings.TrimSuffix(a.text, ".")
	}
	text = leadingZeros.ReplaceAllString(strings.Join(a.parts, string(a.sep)), "")
	if ip, err := netip.ParseAddr(text); err == nil {
		return ip.Unmap().String()
	}
	return text
}

// AddressWarning explains a pattern in which both "::" and an asterisk could stand for the missing parts. It is blank for any other.
func AddressWarning(text string) string {
	a := parseAddress(text)
	written := strings.FieldsFunc(text, func(r rune) bool { return r == ':' })
	if a.sep != ':' || isMapped(a.parts) || !strings.Contains(text, "::") || !slices.Contains(written, "*") || len(written) >= 7 {
		return ""
	}
	return fmt.Sprintf("%s is ambiguous, and matches only %s; without \"::\", an asterisk stands for all missing parts",
		text, strings.Join(a.parts, ":"))
}
