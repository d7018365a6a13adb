package textwrap

import (
	"fmt"
	"strings"
)

// Counted returns a number with its noun, such as "1 queue" or "2 queues".
func Counted[N int | int64 | uint64](n N, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}

// Clip shortens a text to at most n bytes, for display. It drops a character that the limit would split, and any invalid UTF-8.
func Clip(text string, n int) string { return strings.ToValidUTF8(text[:min(len(text), n)], "") }
