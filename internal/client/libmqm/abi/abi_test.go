package abi

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestAShortStructureKeepsLaterInitialValues(t *testing.T) {
	short := DefaultMQMD()
	short.Priority, short.OriginalLength = 7, 0
	md := DefaultMQMD()
	copy(md.Bytes(), short.Bytes()[:mqi.MQMD_LENGTH_1])
	if string(md.StrucId[:]) != "MD  " || md.Priority != 7 || md.OriginalLength != -1 {
		t.Errorf("got %+v", md)
	}
}
