package admin_test

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth/audit"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

func TestStoredAmbiguousAddressCanBeRepeatedAndRemoved(t *testing.T) {
	r := qmgrtest.NewRig(t)
	const block = "SET CHLAUTH('*') TYPE(BLOCKADDR) "
	r.OK(block + "ADDRLIST('10.*')")
	change := r.Manager.Catalog().Begin()
	records, err := change.Latch(t.Context(), qmgr.Key{Class: objdef.ClassChlauth, Name: objdef.ChlauthKey("*", "BLOCKADDR")})
	if err != nil {
		t.Fatal(err)
	}
	stored := records[0].Def().Clone()
	stored.Set("ADDRLIST", "fe80::*")
	change.Put(records[0], stored)
	err = change.Commit(t.Context())
	change.End()
	if err != nil {
		t.Fatal(err)
	}
	if warnings := audit.Warnings(stored, audit.Settings{}); len(warnings) != 1 {
		t.Errorf("warnings: %v", warnings)
	}
	r.OK(block + "ADDRLIST('fe80::*','10.*') ACTION(REPLACE)")
	r.OK(block + "ADDRLIST('fe80::*') ACTION(REMOVE)")
	if !r.Command(block + "ADDRLIST('fe80::*')").Failed() {
		t.Error("the removed address was accepted again")
	}
}
