package agent

import (
	"fmt"

	"github.com/qmgrd/qmgrd/internal/client"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

func failure(rc mqi.RC) error { return &client.Error{Code: client.Failed, Reason: client.Reason(rc)} }

func warning(rc mqi.RC) error { return &client.Error{Code: client.Warning, Reason: client.Reason(rc)} }

// refusal is a failure of MQCONN with an explanation.
func refusal(rc mqi.RC, format string, args ...any) error {
	return client.Fail("MQCONN", "", client.Reason(rc), fmt.Errorf(format, args...))
}

// codes returns the completion code and the reason of an error of package client or mqi.
func codes(err error) (cc, rc int32) {
	if e, ok := err.(*client.Error); ok {
		return int32(e.Code), int32(e.Reason)
	}
	c, r := mqi.Reason(err)
	return int32(c), int32(r)
}

func reason(err error) int32 {
	_, rc := codes(err)
	return rc
}

func failed(err error) bool {
	cc, _ := codes(err)
	return cc == mqi.MQCC_FAILED
}

// several reports whether more than one option is set.
func several(options int32) bool { return options&(options-1) != 0 }
