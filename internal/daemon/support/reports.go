package support

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"slices"
)

func reportParts(s Source, f *filter) (parts []part) {
	for _, name := range slices.Sorted(maps.Keys(s.Reports)) {
		parts = append(parts, part{name: name, about: "the current state", write: func(w io.Writer) error {
			report, err := s.Reports[name]()
			if err != nil {
				return err
			}
			text, err := json.Marshal(report)
			if err != nil {
				return err
			}
			return f.writeJSON(w, text)
		}})
	}
	return parts
}

func (f *filter) writeJSON(w io.Writer, text []byte) error {
	var v any
	if err := decode(text, &v); err != nil {
		return err
	}
	out := newEncoder(w)
	out.SetIndent("", " ")
	return out.Encode(f.value(v))
}

// decode keeps large numbers exact.
func decode(text []byte, v any) error {
	in := json.NewDecoder(bytes.NewReader(text))
	in.UseNumber()
	return in.Decode(v)
}

func newEncoder(w io.Writer) *json.Encoder {
	out := json.NewEncoder(w)
	out.SetEscapeHTML(false)
	return out
}
