package monitor

import (
	"bufio"
	"fmt"
	"strconv"
	"strings"
)

// textEncoder writes the Prometheus text format.
type textEncoder struct{ out *bufio.Writer }

func (textEncoder) appendLabels(dst []byte, pairs []string) []byte { return appendLabels(dst, pairs) }

func (e textEncoder) writeFamily(f family, labels []string, values []int64) {
	e.writeHeading(f)
	for i, value := range values {
		if value == absent {
			continue
		}
		line := append(append(e.out.AvailableBuffer(), f.name...), labels[i]...)
		if _, err := e.out.Write(append(strconv.AppendInt(line, value, 10), '\n')); err != nil {
			return
		}
	}
}

func (e textEncoder) writeFraction(f family, labels string, value float64) {
	e.writeHeading(f)
	fmt.Fprintf(e.out, "%s%s%g\n", f.name, labels, value)
}

func (e textEncoder) writeHeading(f family) {
	fmt.Fprintf(e.out, "# HELP %s %s\n# TYPE %[1]s %[3]s\n", f.name, f.help, f.kind)
}

var escapeLabel = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

func appendLabels(dst []byte, pairs []string) []byte {
	separator := byte('{')
	for i := 0; i < len(pairs); i += 2 {
		dst = append(append(append(dst, separator), pairs[i]...), `="`...)
		dst = append(append(dst, escapeLabel.Replace(validText(pairs[i+1]))...), '"')
		separator = ','
	}
	return append(dst, "} "...)
}
