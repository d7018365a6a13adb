package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// cHeaders returns the text of each header by its file name.
func (m *model) cHeaders() map[string]string {
	files := map[string]string{}
	add := func(name, subject, before, after string) {
		include := `"cmqc.h"`
		if name == "cmqc.h" {
			include = "<stddef.h>"
		}
		guard := strings.ToUpper(strings.TrimSuffix(name[1:], ".h")) + "_INCLUDED"
		files[name] = fmt.Sprintf(cFrame, name, subject, guard, include, before+m.cConstants(name)+m.cStructures(name)+after)
	}
	add("cmqc.h", "the MQI", cElementaryTypes(), cMQIExtras+cPrototypes("MQ"))
	add("cmqxc.h", "channel definitions", "", cDefault("MQCD_CLIENT_CONN", m.clientConn))
	add("cmqcfc.h", "PCF commands and events", "", "")
	add("cmqbc.h", "the MQAI, whose functions fail with MQRC_FUNCTION_NOT_SUPPORTED", cTypedef("MQLONG", "MQHBAG", ""), cPrototypes("mq"))
	add("cmqpsc.h", "publish/subscribe commands in an MQRFH or MQRFH2", "", "")
	add("cmqzc.h", "authorities; the MQZAO constants are in cmqc.h", "", "")
	add("cmqstrc.h", "the names of constants", "", m.cNames())
	return files
}

// Perl's MQSeries parses the headers. It needs this last line, conditions with one defined(), each typedef directly before its
// structure, and initial values without comments.
const cFrame = `/* %s: %s.
   Generated from qmgrd's tables. Do not edit. */
#if !defined(%[3]s)
#define %[3]s

#include %s

#if defined(__cplusplus)
extern "C" {
#endif

%s
#if defined(__cplusplus)
}
#endif

#endif /* End of header file */
`

const cPlatform = `#if !defined(__LP64__)
#error "qmgrd's libmqm is for 64-bit programs only"
#endif
typedef char qmgrd_needs_little_endian[__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__ ? 1 : -1];

#define MQ_64_BIT
#define MQENTRY
#define MQPOINTER *

typedef void *PMQVOID, **PPMQVOID;
typedef void (*PMQFUNC)();
`

const cMQIExtras = `
/* Initial values for the MQCHARV that names the properties to inquire. */
#define MQPROP_INQUIRE_ALL (MQPTR)(char *)"%", 0, 0, 1, MQCCSI_APPL
#define MQPROP_INQUIRE_ALL_USR (MQPTR)(char *)"usr.%", 0, 0, 5, MQCCSI_APPL

typedef void MQCB_FUNCTION(MQHCONN Hconn, PMQVOID MsgDesc, PMQVOID GetMsgOpts, PMQVOID Buffer, PMQCBC Context);
typedef MQCB_FUNCTION *PMQCB_FUNCTION;
`

func cElementaryTypes() string {
	var b strings.Builder
	b.WriteString(cPlatform)
	for _, types := range [][]string{
		{"char", "MQCHAR"}, {"signed char", "MQINT8"}, {"unsigned char", "MQBYTE", "MQUINT8"},
		{"short", "MQINT16"}, {"unsigned short", "MQUINT16"},
		{"int", "MQLONG"}, {"unsigned int", "MQULONG"}, {"long", "MQINT64"}, {"unsigned long", "MQUINT64"},
		{"float", "MQFLOAT32"}, {"double", "MQFLOAT64"}, {"void *", "MQPTR"},
		{"MQLONG", "MQINT32", "MQBOOL", "MQHCONN", "MQHOBJ", "MQPID", "MQTID"}, {"MQULONG", "MQUINT32"}, {"MQINT64", "MQHMSG"},
	} {
		for _, name := range types[1:] {
			b.WriteString(cTypedef(types[0], name, ""))
		}
	}
	arrays := func(element string, sizes ...int) {
		for _, n := range sizes {
			b.WriteString(cTypedef(element, fmt.Sprint(element, n), fmt.Sprintf("[%d]", n)))
		}
	}
	arrays("MQBYTE", 4, 8, 16, 24, 32, 40, 48, 128)
	arrays("MQCHAR", 4, 8, 12, 16, 20, 28, 32, 48, 64, 128, 256, 264, 1024)
	return b.String() + "\n"
}

// cTypedef declares a type, and the pointer types whose names start with P and PP.
func cTypedef(base, name, dimension string) string {
	return fmt.Sprintf("typedef %s %s%s;\n", base, name, dimension) + cPointers(name)
}

func cPointers(name string) string {
	return fmt.Sprintf("typedef %s *P%[1]s;\ntypedef P%[1]s *PP%[1]s;\n", name)
}

// namesByValue makes the synonyms within a prefix adjacent, as Ruby's rubywmq requires.
func (m *model) namesByValue() []string {
	return slices.SortedStableFunc(slices.Values(m.names), func(a, b string) int {
		x, _ := m.constants[a].(int)
		y, _ := m.constants[b].(int)
		return cmp.Or(cmp.Compare(prefix(a), prefix(b)), cmp.Compare(x, y))
	})
}

// cConstants defines macros, not enumerations, because programs test for a constant with #ifdef.
func (m *model) cConstants(header string) string {
	var b strings.Builder
	define := func(name, value string) { fmt.Fprintf(&b, "#define %-34s %s\n", name, value) }
	for _, name := range m.namesByValue() {
		if m.header(name) != header {
			continue
		}
		switch value := m.constants[name].(type) {
		case int:
			if name == "MQCCSI_APPL" { // a program may define it as its own CCSID
				fmt.Fprintf(&b, "#if !defined(%s)\n#define %[1]s (%d)\n#endif\n", name, value)
			} else if value < 0 {
				define(name, fmt.Sprintf("(%d)", value))
			} else {
				define(name, strconv.Itoa(value))
			}
		case byte:
			define(name, cCharacter(value))
		case string:
			define(name, strings.ReplaceAll(strconv.Quote(value), `\x00`, `\0`))
			define(name+"_ARRAY", commas([]rune(value), strconv.QuoteRune))
		}
	}
	return b.String()
}

// cCharacter writes control characters in hexadecimal, the only escape that Perl's MQSeries reads.
func cCharacter(c byte) string {
	if c < ' ' {
		return fmt.Sprintf(`'\x%02x'`, c)
	}
	return strconv.QuoteRune(rune(c))
}

func (m *model) cStructures(header string) string {
	var b strings.Builder
	for _, s := range m.structures {
		if m.header(s.name) != header {
			continue
		}
		fmt.Fprintf(&b, "\n/* The %s. */\ntypedef struct tag%s %[2]s;\nstruct tag%[2]s {\n", s.description, s.name)
		for _, f := range s.fields {
			fmt.Fprintf(&b, "    %-9s %s%s;\n", f.cType, f.name, f.dimension)
		}
		b.WriteString("};\n" + cPointers(s.name) + cDefault(s.name, s))
	}
	return b.String()
}

func cDefault(name string, s *structure) string {
	values := make([]string, len(s.fields))
	for i, f := range s.fields {
		values[i] = fmt.Sprintf(" \\\n    %s", cValue(f))
	}
	return "#define " + name + "_DEFAULT" + strings.Join(values, ",") + "\n"
}

func cValue(f field) string {
	var value string
	switch f.kind {
	case pointer:
		return "NULL"
	case nested:
		return "{" + commas(f.inner.fields, cValue) + "}"
	case integer:
		if f.count == 0 {
			return cmp.Or(f.initial, "0") // by name, so that a program's own MQCCSI_APPL applies
		}
		value = commas(f.numbers, strconv.Itoa)
	default: // C++ rejects a string literal that leaves no space for its NUL
		value = cmp.Or(commas([]rune(f.text), strconv.QuoteRune), "0")
	}
	if f.count > 0 {
		return "{" + value + "}"
	}
	return value
}

// cPrototypes declares the functions whose names have a prefix. The COBOL libraries define the same names with other parameters,
// so their source turns the declarations off.
func cPrototypes(prefix string) string {
	var b strings.Builder
	for _, row := range rows(callsTable, "\t") {
		if strings.HasPrefix(row[0], prefix) {
			fmt.Fprintf(&b, "void %s(%s, PMQLONG CompCode, PMQLONG Reason);\n", row[0], row[1])
		}
	}
	return "\n#if !defined(QMGRD_NO_PROTOTYPES)\n" + b.String() + "#endif\n"
}
