// Package surrogates converts the two forms that a character above U+FFFF, such as an emoji, has in MQ's CCSID 1208.
//
// UTF-8 has four bytes for it, and the queue manager uses that form. In topic strings, selectors and the like, IBM's Java
// clients write and read only its two UTF-16 surrogates, with three bytes each. The third form, for MQRFH2 folders, is in package mqi.
package surrogates

import (
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

const (
	lead       = 0xED // the first byte of every surrogate
	pairLength = 6
)

// Join returns s with each pair of surrogates as UTF-8. All other bytes stay, even invalid ones.
func Join(s string) string {
	var joined []byte
	copied := 0
	for i := 0; ; {
		n := strings.IndexByte(s[i:], lead)
		if n < 0 {
			break
		}
		i += n
		r := pairAt(s[i:])
		if r == utf8.RuneError {
			i++
			continue
		}
		joined = utf8.AppendRune(append(joined, s[copied:i]...), r)
		i += pairLength
		copied = i
	}
	if joined == nil {
		return s
	}
	return string(append(joined, s[copied:]...))
}

// pairAt returns the character of the pair at the start of s, or utf8.RuneError.
func pairAt(s string) rune {
	if len(s) < pairLength {
		return utf8.RuneError
	}
	return utf16.DecodeRune(surrogateAt(s), surrogateAt(s[pairLength/2:]))
}

func surrogateAt(s string) rune {
	if s[0] != lead || utf8.RuneStart(s[1]) || utf8.RuneStart(s[2]) {
		return utf8.RuneError
	}
	return 0xD000 | rune(s[1]&0x3F)<<6 | rune(s[2]&0x3F)
}

// Split returns s with each character above U+FFFF as a pair of surrogates.
func Split(s string) string {
	return Replace(s, func(dst []byte, r rune) []byte {
		high, low := utf16.EncodeRune(r)
		return appendSurrogate(appendSurrogate(dst, high), low)
	})
}

func appendSurrogate(dst []byte, r rune) []byte {
	return append(dst, lead, 0x80|byte(r>>6)&0x3F, 0x80|byte(r)&0x3F)
}

// Replace returns s with what write appends in place of each character above U+FFFF.
func Replace(s string, write func(dst []byte, r rune) []byte) string {
	i := Index(s)
	if i < 0 {
		return s
	}
	var out []byte
	for ; i >= 0; i = Index(s) {
		r, _ := utf8.DecodeRuneInString(s[i:])
		out, s = write(append(out, s[:i]...), r), s[i+utf8.UTFMax:]
	}
	return string(append(out, s...))
}

// Index returns the offset of the first character above U+FFFF in UTF-8 text, or -1.
func Index[T string | []byte](text T) int {
	for i := 0; i+utf8.UTFMax <= len(text); i++ {
		if text[i] >= 0xF0 && utf8.ValidString(string(text[i:i+utf8.UTFMax])) {
			return i
		}
	}
	return -1
}
