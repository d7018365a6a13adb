package casefile

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"
)

const clean = "# Déjà vu\n../a.mqsc\n--put  IN=order\n--for=1m\n\n-- order --\n<a>\n é\n</a>\n-- want --\n0s IN\n\n  x\n"

func TestACaseReadsTheSameHoweverItWasSaved(t *testing.T) {
	windows, wide := strings.ReplaceAll(clean, "\n", "\r\n"), []byte{0xFF, 0xFE}
	for _, unit := range utf16.Encode([]rune(windows)) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	want := &Case{Args: []string{"../a.mqsc", "--put=IN=order", "--for=1m"}, Sections: []Section{{"order", []byte("<a>\n é\n</a>")}},
		Want: "0s IN\n\n  x\n"}
	for name, text := range map[string]string{"clean": clean, "CRLF": windows, "mark": "\uFEFF" + windows, "UTF-16": string(wide),
		"no last line end": strings.TrimSpace(clean), "blank lines": clean + "\n \n", "padded": strings.ReplaceAll(clean, " --\n",
			" -- \n")} {
		if got, err := Parse([]byte(text)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}

func TestBadCasesAreRefused(t *testing.T) {
	for text, want := range map[string]string{"-- a --\n-- a (base64) --\n": "two sections", "-- a (base64) --\n*": "section a",
		"x\n\xE9": "line 2"} {
		if _, err := Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
	if _, err := (&Case{Args: []string{"--var=A=1\n--for 1s"}}).Format(); err == nil {
		t.Error("an argument with two lines was saved")
	}
}

func TestUpdateChangesOnlyWant(t *testing.T) {
	windows := func(text string) string { return "\uFEFF" + strings.ReplaceAll(text, "\n", "\r\n") }
	got, err := Update([]byte(windows(clean)), "1s OUT\n")
	if want := windows(strings.Replace(clean, "0s IN\n\n  x\n", "1s OUT\n", 1)); err != nil || string(got) != want {
		t.Errorf("got %q, %v", got, err)
	}
}

// FuzzCase takes its input for a case, and for a body that must survive in one.
func FuzzCase(f *testing.F) {
	for _, seed := range []string{clean, "", "\n", "a\n\n", "-- want --", "a\n-- b -- \nc", "a\r\nb", "\x00\xFF", "\uFEFFa",
		"-- a (base64) --\nYQ==",
		"-- a --", "-- --"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if before, err := Parse(data); err == nil {
			updated, _ := Update(data, "0s Q\n")
			after, err := Parse(updated)
			if before.Want = "0s Q\n"; err != nil || !reflect.DeepEqual(before, after) {
				t.Errorf("Update has changed %q to %q, %v", before, after, err)
			}
		}
		file, err := (&Case{Sections: []Section{{"body", data}}, Want: "0s Q\n"}).Format()
		if err != nil {
			t.Fatal(err)
		}
		if c, err := Parse(file); err != nil || len(c.Sections) != 1 || !bytes.Equal(c.Sections[0].Data, data) || !c.Matches("0s Q\n") {
			t.Errorf("the body came back as %q, %v", c, err)
		}
	})
}
