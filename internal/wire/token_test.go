package wire

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestTokenIsReadInBothByteOrders(t *testing.T) {
	for _, order := range []Order{Big, Little} {
		codec, _ := (&Header{Order: order, CCSID: 819}).Codec()
		sent := ConAuth{AuthType: mqi.MQCSP_AUTH_ID_TOKEN, Token: "a.b.c", Long: true}
		_, got, err := Decode(ConAuthInfo, Encode(nil, ConAuthInfo, API{}, &sent, codec, 0), codec)
		if err != nil || *got.(*ConAuth) != sent {
			t.Errorf("%v: %+v, %v", order, got, err)
		}
	}
}
