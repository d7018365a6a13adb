package client

import (
	"slices"
	"testing"
)

func TestConnectionNameAllowsBlanksAndALastComma(t *testing.T) {
	for _, name := range []string{"host (1414)", "host(1414), "} {
		if got, err := Addresses(name); !slices.Equal(got, []string{"host:1414"}) {
			t.Errorf("%q gives %q, %v", name, got, err)
		}
	}
}
