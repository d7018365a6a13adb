package xmitq

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Headers are stored, and sent to other releases. The sums are those of the bytes that release 8deaa5d5 writes.
func TestHeadersKeepTheirBytes(t *testing.T) {
	md := sample(2)
	md.PutApplName, md.UserIdentifier, md.ApplIdentityData = "Käse €", "\xff\xfe", strings.Repeat("é", 16)+"too long"
	_, transmission := Wrap(&md, nil, "Q", "QM", 819)
	_, dead := Bury(&md, DeadLetter{Reason: 2053, DestQName: "news/ü", DestQMgrName: "QM", PutApplName: "Käse"}, 819)
	for want, b := range map[string][]byte{"307b35669cf14cf5": transmission, "8ab1598343430743": dead} {
		if got := fmt.Sprintf("%.8x", sha256.Sum256(b)); got != want {
			t.Errorf("%s has the sum %s, want %s:\n%x", b[:3], got, want, b)
		}
	}
	h, _, err := ParseHeader(transmission, mqi.MQENC_NATIVE)
	if err != nil || h.MD.PutApplName != md.PutApplName || h.MD.UserIdentifier != md.UserIdentifier {
		t.Errorf("%+v, %v", h.MD, err)
	}
}

func TestExhumeReadsAnEBCDICHeader(t *testing.T) {
	md := mqi.DefaultMD()
	md.Format, md.Encoding, md.CodedCharSetID = mqi.MQFMT_DEAD_LETTER_HEADER, 785, 500
	d := DeadLetter{Reason: 2053, DestQName: "ORDERS", Encoding: 785, CodedCharSetID: mqi.MQCCSI_INHERIT, Format: mqi.MQFMT_STRING}
	b, err := d.Append(nil, mqi.Coding{Encoding: 785, CCSID: 500})
	if err != nil {
		t.Fatal(err)
	}
	inner, got, rest, err := Exhume(&md, append(b, 0xC1))
	if err != nil || got != d || inner.Format != mqi.MQFMT_STRING || inner.CodedCharSetID != 500 || !bytes.Equal(rest, []byte{0xC1}) {
		t.Errorf("%+v, %+v, %x, %v", inner, got, rest, err)
	}
}
