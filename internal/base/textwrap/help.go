package textwrap

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
)

// entry matches the start of a line such as "  --wait seconds   how long", up to its description.
var entry = lazy.Regexp(`^ +\S.*?  +`)

// Help fits the help of a command to a terminal. It fills paragraphs, and wraps the description of a flag or command in its column.
// Examples stay whole, so that they can be copied. If columns is 0, it changes nothing.
func Help(text string, columns int) string {
	if columns <= 0 {
		return text
	}
	var out strings.Builder
	lines, examples := strings.Split(strings.TrimSuffix(text, "\n"), "\n"), false
	for i := 0; i < len(lines); i++ {
		line := lines[i]
		isProse := startsWithWord(line)
		if isProse {
			examples = strings.HasPrefix(line, "Example")
		}
		switch head := entry().FindString(line); {
		case Width(line) <= columns, examples && !isProse:
			out.WriteString(line + "\n")
		case isProse:
			for i+1 < len(lines) && startsWithWord(lines[i+1]) && !strings.HasSuffix(line, ".") && !strings.HasSuffix(line, ":") {
				i++
				line += " " + lines[i]
			}
			out.WriteString(Text("", "", line, columns))
		case head == "":
			out.WriteString(Each(line, columns))
		case Width(head) > columns*2/3:
			out.WriteString(strings.TrimRight(head, " ") + "\n" + Each("        "+line[len(head):], columns))
		default:
			out.WriteString(Text(head, strings.Repeat(" ", Width(head)), line[len(head):], columns))
		}
	}
	return out.String()
}

func startsWithWord(line string) bool { return line != "" && line[0] != ' ' }
