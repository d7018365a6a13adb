//go:build !linux

package tuning

import (
	"errors"
	"io"
)

func keepAwake() (io.Closer, error) {
	return nil, errors.New("CPU idle states cannot be controlled on this system")
}
