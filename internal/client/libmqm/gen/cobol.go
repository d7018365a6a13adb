package main

import (
	"fmt"
	"strings"
)

// copybooks returns the text of each copybook by its path. A structure has two: the name of the one with initial values ends
// with V, and that of the one for the LINKAGE SECTION with L.
func (m *model) copybooks() map[string]string {
	files := map[string]string{}
	add := func(name string, c *copybook) {
		files["cobcpy64/"+name+".cpy"] = "      *> " + name + ": generated from qmgrd's tables. Do not edit.\n" + c.text.String()
	}
	for name, header := range map[string]string{"CMQV": "cmqc.h", "CMQXV": "cmqxc.h", "CMQCFV": "cmqcfc.h"} {
		c := &copybook{values: true}
		for _, constant := range m.names {
			if m.header(constant) == header {
				c.constant(strings.ReplaceAll(constant, "_", "-"), m.constants[constant])
			}
		}
		add(name, c)
	}
	for _, s := range m.structures {
		file, item := s.name, s.name
		switch s.name {
		case "MQCHARV":
			file = "MQCHRV"
		case "MQMD1", "MQMD2":
			item = "MQMD"
		}
		for _, suffix := range []string{"V", "L"} {
			c := &copybook{values: suffix == "V"}
			c.structure(10, item, s)
			if s.name == "MQTMC2" { // programs use both MQTMC2 and MQTMC as the prefix of its fields
				c.values = false
				c.item(10, "MQTMC", "REDEFINES MQTMC2", "")
				c.fields(10, "MQTMC", s)

				short := &copybook{} // version 1 lacks the last field
				short.item(10, "MQTMC", "", "")
				for _, f := range s.fields[:len(s.fields)-1] {
					short.field(15, "MQTMC-"+strings.ToUpper(f.name), f)
				}
				add("CMQTMCL", short)
			}
			add("C"+file+suffix, c)
		}
	}
	return files
}

// copybook is source that is valid in both the fixed and the free format.
type copybook struct {
	text   strings.Builder
	values bool
}

func (c *copybook) item(level int, name, usage, value string) {
	const lastColumn = 72
	indent := strings.Repeat(" ", 9+level/5)
	line := fmt.Sprintf("%s%d %s", indent, level, name)
	clause := func(text string) {
		if len(line+" "+text+".") > lastColumn {
			c.text.WriteString(line + "\n")
			line = indent + "  "
		}
		line += " " + text
	}
	if usage != "" {
		clause(usage)
	}
	if c.values && value != "" {
		clause("VALUE " + value)
	}
	c.text.WriteString(line + ".\n")
}

func (c *copybook) constant(name string, value any) {
	switch value := value.(type) {
	case int:
		c.item(10, name, binaryPicture(4), fmt.Sprint(value))
	case byte:
		c.item(10, name, textPicture(1), fmt.Sprintf("X'%02X'", value))
	case string:
		c.item(10, name, textPicture(len(value)), cobolText(value))
	}
}

func (c *copybook) structure(level int, name string, s *structure) {
	c.item(level, name, "", "")
	c.fields(level, name, s)
}

func (c *copybook) fields(level int, name string, s *structure) {
	for i, f := range s.fields {
		if f.count == 1 {
			return // a COBOL program declares the part of variable length itself
		}
		c.field(level+5, name+"-"+strings.ToUpper(f.name), f)
		if n := s.padding(i); n > 0 {
			c.item(level+5, "FILLER", textPicture(n), "LOW-VALUES")
		}
	}
}

func (c *copybook) field(level int, name string, f field) {
	switch {
	case f.kind == nested:
		c.structure(level, name, f.inner)
	case f.kind == pointer:
		c.item(level, name, "POINTER", "NULL")
	case f.kind == octets:
		c.item(level, name, textPicture(f.size()), "LOW-VALUES")
	case f.kind == characters:
		c.item(level, name, textPicture(f.size()), cobolText(f.text))
	case f.count == 0:
		c.item(level, name, binaryPicture(f.width), fmt.Sprint(f.numbers[0]))
	default: // the elements of a table cannot have different initial values
		c.item(level, name+"-V", "", "")
		for _, n := range f.numbers {
			c.item(level+5, "FILLER", binaryPicture(f.width), fmt.Sprint(n))
		}
		c.item(level, "FILLER", "REDEFINES "+name+"-V", "")
		c.item(level+5, name, fmt.Sprint(binaryPicture(f.width), " OCCURS ", f.count), "")
	}
}

func binaryPicture(width int) string { return fmt.Sprintf("PIC S9(%d) BINARY", width/4*9) }

func textPicture(size int) string { return fmt.Sprintf("PIC X(%d)", size) }

// cobolText returns a literal. A name that starts as NULs in C starts as blanks in COBOL.
func cobolText(text string) string {
	switch {
	case strings.Trim(text, " ") == "":
		return "SPACES"
	case strings.Trim(text, "\x00") == "":
		return "LOW-VALUES"
	}
	return "'" + text + "'"
}
