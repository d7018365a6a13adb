package httpcall

import (
	"maps"
	"slices"
	"time"
)

// Fields returns the names and values that describe a waiting request to an operator, without its body.
func (r *Record) Fields() [][2]string {
	fields := [][2]string{{"Request", r.Method + " " + r.URL}}
	if r.Deadline != 0 && r.Deadline != Never {
		fields = append(fields, [2]string{"Deadline", time.UnixMilli(r.Deadline).UTC().Format(time.RFC3339)})
	}
	for _, line := range r.headerLines() {
		fields = append(fields, [2]string{"Header", line})
	}
	return fields
}

// Text returns the request as HTTP would show it: the method and the URL, the headers, an empty line and the body.
func (r *Record) Text() []byte {
	text := []byte(r.Method + " " + r.URL + "\n")
	for _, line := range r.headerLines() {
		text = append(text, line+"\n"...)
	}
	return append(append(text, '\n'), r.Body...)
}

func (r *Record) headerLines() (lines []string) {
	for _, name := range slices.Sorted(maps.Keys(r.Header)) {
		for _, value := range r.Header[name] {
			lines = append(lines, name+": "+value)
		}
	}
	return lines
}
