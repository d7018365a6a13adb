package top

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/textwrap"
)

// shorten fits a name into w columns. It keeps the first head of them, which must be fewer than w, and the end.
func shorten(name string, w, head int) string {
	if textwrap.Width(name) <= w {
		return name
	}
	start, runes := clipWidth(name, head)+"…", []rune(name)
	from, room := len(runes), w-textwrap.Width(start)
	for ; from > 0 && textwrap.RuneWidth(runes[from-1]) <= room; from-- {
		room -= textwrap.RuneWidth(runes[from-1])
	}
	return start + string(runes[from:])
}

// shortenAll leaves out the middle of long names, or another part if that keeps more of them distinct.
func shortenAll[T any](rows []T, nameOf func(T) string, w int) (best []string) {
	most := 0
	for _, head := range [...]int{w / 2, w * 3 / 4, w / 4, w - 1, 0} {
		names := make([]string, len(rows))
		for i, row := range rows {
			names[i] = shorten(nameOf(row), w, head)
		}
		if distinct := len(slices.Compact(slices.Sorted(slices.Values(names)))); distinct > most {
			best, most = names, distinct
		}
		if most == len(rows) {
			break
		}
	}
	return best
}

// withOwner fits a generated name and its owner into w columns. The end of the name tells it from others.
func withOwner(name, owner string, w int) string {
	const leastOfName = 6
	room := max(w-leastOfName-1, 1)
	owner = shorten(owner, room, room*2/3)
	room = w - textwrap.Width(owner) - 1
	return shorten(name, room, max(room-leastOfName, 0)) + " " + owner
}
