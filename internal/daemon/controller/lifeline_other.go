//go:build !linux

package controller

import (
	"errors"
	"os"
)

func newLifeline() (own, childs *os.File, err error) { return nil, nil, errors.ErrUnsupported }

func killOnClose(*os.File, int) error { return errors.ErrUnsupported }
