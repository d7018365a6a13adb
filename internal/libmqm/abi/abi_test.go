package abi

import (
	"encoding/binary"
	"testing"
)

func TestGoLaysOutStructuresAsC(t *testing.T) {
	for _, s := range []Struct{
		&MQMD{}, &MQOD{}, &MQPMO{}, &MQGMO{}, &MQCNO{}, &MQCD{}, &MQCSP{}, &MQSCO{}, &MQAIR{}, &MQSD{}, &MQSTS{}, &MQCBD{}, &MQCBC{},
		&MQCTLO{}, &MQIMPO{}, &MQCFIN64{}, &MQCFST{}, &MQXQH{},
	} {
		l := s.Layout()
		want, _ := l.Length(l.CurrentVersion())
		// binary.Size leaves out any padding that the compiler adds, which would move a field.
		if len(s.Bytes()) != want || binary.Size(s) != want {
			t.Errorf("%s has %d bytes, %d of them in fields; want %d", l.Name, len(s.Bytes()), binary.Size(s), want)
		}
	}
}

func TestAShortStructureKeepsLaterInitialValues(t *testing.T) {
	short := DefaultMQMD1()
	short.Priority = 7
	md := DefaultMQMD()
	copy(md.Bytes(), short.Bytes())
	if string(md.StrucId[:]) != "MD  " || md.Priority != 7 || md.OriginalLength != -1 {
		t.Errorf("got %+v", md)
	}
}

func TestOnlyExistingVersionsHaveALength(t *testing.T) {
	for version, want := range map[int32]int{-1: 0, 0: 0, 1: 0, 2: 72, 3: 0} {
		if n, ok := new(MQMDE).Layout().Length(version); n != want || ok != (want > 0) {
			t.Errorf("MQMDE version %d: %d, %v; want %d", version, n, ok, want)
		}
	}
}
