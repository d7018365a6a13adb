package main

import (
	"slices"
	"strings"
)

// deleteKey passes the Delete key through readline, which would take it for Ctrl-D. It is a Unicode noncharacter.
const deleteKey = '\uFFFF'

// editingKeys translates the sequences that terminals send after ESC to input that readline understands.
var editingKeys = []struct{ sequences, input string }{
	{"[3~ [3;2~", string(deleteKey)},
	{"[1~ [7~", "\x01"},             // Home
	{"[4~ [8~", "\x05"},             // End
	{"[1;5D [1;3D [5D Od", "\x1bb"}, // Ctrl-Left and Alt-Left
	{"[1;5C [1;3C [5C Oc", "\x1bf"}, // Ctrl-Right and Alt-Right
	{"[3;5~ [3;3~ [3^", "\x1bd"},    // Ctrl-Delete and Alt-Delete
}

// translateKey consumes the rest of an escape sequence, and returns the input for it. An unknown sequence is left to readline.
func (p *pasteReader) translateKey() string {
	for _, key := range editingKeys {
		for sequence := range strings.FieldsSeq(key.sequences) {
			if p.skip(sequence) {
				return key.input
			}
		}
	}
	return "\x1b"
}

// OnChange implements readline.Listener.
func (t *terminal) OnChange(line []rune, cursor int, key rune) ([]rune, int, bool) {
	if key != 0 && t.deleting && cursor < len(line) {
		return slices.Delete(line, cursor, cursor+1), cursor, true
	}
	return t.completer.OnChange(line, cursor, key)
}
