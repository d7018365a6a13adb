package auth

import "strings"

// channelProfileRank orders the CHLAUTH profiles that match a channel, as slices.Compare does: an exact name, then the longest text
// before the first asterisk, then the most other characters, then the fewest gaps. So a profile outranks every profile that matches
// all of its channels and more. Of two spellings of one profile, such as A* and A**, the longer wins.
func channelProfileRank(profile string) []int {
	prefix := strings.IndexByte(profile, '*')
	if prefix < 0 {
		prefix = exactRank
	}
	literals, gaps := 0, 0
	for i := range len(profile) {
		switch {
		case profile[i] != '*':
			literals++
		case i == 0 || profile[i-1] != '*':
			gaps++
		}
	}
	return []int{prefix, literals, -gaps, len(profile)}
}

// StarsOverlap reports whether some name matches both patterns of MatchStars.
func StarsOverlap(a, b string) bool {
	if !strings.Contains(a, "*") || !strings.Contains(b, "*") {
		return MatchStars(a, b) || MatchStars(b, a)
	}
	// Only the ends can conflict, because an asterisk of each pattern can absorb the middle of the other.
	prefixA, prefixB := a[:strings.IndexByte(a, '*')], b[:strings.IndexByte(b, '*')]
	suffixA, suffixB := a[strings.LastIndexByte(a, '*')+1:], b[strings.LastIndexByte(b, '*')+1:]
	return (strings.HasPrefix(prefixA, prefixB) || strings.HasPrefix(prefixB, prefixA)) &&
		(strings.HasSuffix(suffixA, suffixB) || strings.HasSuffix(suffixB, suffixA))
}
