package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/client/libmqm/abi"
)

// The headers and copybooks are compiled, and compared with independent sources, by e2e/mqi.

func mustLoad(t *testing.T) *model {
	t.Helper()
	m, err := load()
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestGoStructuresAreUpToDate(t *testing.T) {
	want, err := mustLoad(t).goSource()
	if err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile("../abi/structures_gen.go"); !bytes.Equal(got, want) {
		t.Errorf("run go generate ./internal/client/libmqm/abi (read error: %v)", err)
	}
}

func TestLibraryTablesAreUpToDate(t *testing.T) {
	if got, err := os.ReadFile("../../../../libmqm/src/tables_gen.h"); !bytes.Equal(got, mustLoad(t).libraryTables()) {
		t.Errorf("run go generate ./internal/client/libmqm/abi (read error: %v)", err)
	}
}

func TestGoLaysOutStructuresAsC(t *testing.T) {
	m := mustLoad(t)
	for _, s := range []abi.Struct{
		&abi.MQMD{}, &abi.MQOD{}, &abi.MQPMO{}, &abi.MQGMO{}, &abi.MQCNO{}, &abi.MQCD{}, &abi.MQCSP{}, &abi.MQSCO{}, &abi.MQSD{},
		&abi.MQSTS{}, &abi.MQCBD{}, &abi.MQCBC{}, &abi.MQCTLO{}, &abi.MQIMPO{},
	} {
		c := m.structure(reflect.TypeOf(s).Elem().Name())
		// binary.Size leaves out any padding that the compiler adds, which would move a field.
		if len(s.Bytes()) != c.size() || binary.Size(s) != c.size() {
			t.Errorf("%s has %d bytes, %d of them in fields; want %d", c.name, len(s.Bytes()), binary.Size(s), c.size())
		}
	}
}

func TestOnlyExistingVersionsHaveALength(t *testing.T) {
	if got, want := mustLoad(t).structure("MQMDE").lengths, []int{0, 72}; !slices.Equal(got, want) {
		t.Errorf("the versions of MQMDE have the lengths %v, want %v", got, want)
	}
}

func TestSizesEqualTheLengthConstants(t *testing.T) {
	m := mustLoad(t)
	for _, s := range m.structures {
		check := func(suffix string, got int) {
			if want, _ := m.constants[s.name+suffix].(int); got != want {
				t.Errorf("%s%s is %d, but the table gives %d", s.name, suffix, want, got)
			}
		}
		switch last := s.fields[len(s.fields)-1]; {
		case s.name == "MQCHARV" || s.name == "MQOR" || s.name == "MQRR": // MQ has no constant for these
		case last.count == 1:
			check("_STRUC_LENGTH_FIXED", last.offset)
		case strings.HasPrefix(s.name, "MQCF"):
			check("_STRUC_LENGTH", s.size())
		default:
			check("_CURRENT_LENGTH", s.size())
			for i, n := range s.lengths {
				check(fmt.Sprint("_LENGTH_", i+1), n)
			}
		}
	}
}

func TestMistakesInTheTableAreErrors(t *testing.T) {
	m := mustLoad(t)
	for row, want := range map[string]string{
		"F MQLONG":                   "neither a structure nor a field",
		"F MQWORD 1":                 "unknown type",
		"F MQLONG 2\n G MQLONG 1":    "out of order",
		"F MQLONG 1 MQCC_GOOD":       "not a number",
		"F MQLONG[2] 1 1,2,3":        "too long",
		"F MQCHAR4 1 MQFMT_STRING":   "up to 4 characters",
		"F MQPTR 1 1":                "takes no initial value",
		"F MQCHARV 1 NoSuchField=12": "has no field",
		"F MQLONG 1\nMQX x 1 MQY":    "unknown structure",
		"F MQLONG 1\nMQX x 3 MQMD":   "not a number",
	} {
		err := m.addStructures(strings.ReplaceAll("MQNEW new\n "+row, " ", "\t"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: error %v, want %q", row, err, want)
		}
	}
}

func TestFilesHaveWhatPublicProgramsExpect(t *testing.T) {
	m := mustLoad(t)
	headers, copybooks := m.cHeaders(), m.copybooks()
	for want, text := range map[string]string{
		`" MQPSCommand "`:                              headers["cmqpsc.h"],
		"#endif /* End of header file */":              headers["cmqzc.h"],
		"typedef struct tagMQMD MQMD;\nstruct tagMQMD": headers["cmqc.h"],
		`'\x0b'`:         headers["cmqc.h"],
		`"\0\0`:          headers["cmqc.h"],
		"MQTMC-QMGRNAME": copybooks["cobcpy64/CMQTMC2L.cpy"],
		"MQTMC2-QNAME":   copybooks["cobcpy64/CMQTMC2L.cpy"],
		"MQTMC-QNAME":    copybooks["cobcpy64/CMQTMCL.cpy"],
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing", want)
		}
	}
}

func TestSynonymsAreAdjacent(t *testing.T) {
	m := mustLoad(t)
	last := map[[2]any]int{}
	for i, name := range m.namesByValue() {
		key := [2]any{prefix(name), m.constants[name]}
		if at, seen := last[key]; seen && at != i-1 && (key[0] == "MQRC" || key[0] == "MQRCCF" || key[0] == "MQIA") {
			t.Errorf("%s is apart from its synonym", name)
		}
		last[key] = i
	}
}
